#pragma once

#include "net/http/message.hpp"

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

// Logs that somebody dropped on the page are read here, and told as a story. Nothing of them is
// kept.

namespace graftd::viz {

struct DroppedFile {
  std::string name;
  std::string_view bytes;
};

// The files in a body of multipart/form-data (RFC 7578), as browsers and curl send them; fields
// without a file name are left out. Nothing when it is none.
std::optional<std::vector<DroppedFile>> files_in_form(std::string_view content_type,
                                                      std::string_view body);

// Events that one answer holds; when the logs have more lines, only those that say something.
inline constexpr std::size_t explained_events_max = 200'000;

// {"source":"3 files of etcd 3.4.23","story":...,"lines":N,"unparsed":M,"checks":[...],...},
// and then the events as readers get them, one a line. Throws std::runtime_error, with a sentence,
// when no line is of a log that is known.
std::string explain_files(const std::vector<DroppedFile>& files, std::int64_t now_us);

// Does it on a thread of its own, one after the other: it may take seconds.
class ExplainWorker {
 public:
  // Bodies that wait or are read; the next one is refused.
  static constexpr std::size_t jobs_max = 2;

  struct Job {
    std::string content_type;
    std::string body;
    std::int64_t now_us = 0;
    // On the worker's thread.
    std::function<void(HttpResponse answer)> done;
  };

  ExplainWorker();
  // Waits for what is read; the others are dropped.
  ~ExplainWorker();
  ExplainWorker(const ExplainWorker&) = delete;
  ExplainWorker& operator=(const ExplainWorker&) = delete;

  // False when too many wait.
  bool submit(Job job);

 private:
  void run();

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Job> jobs_;  // the first one runs
  bool ends_ = false;
  std::thread thread_;
};

}  // namespace graftd::viz
