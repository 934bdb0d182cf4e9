#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace graftd::test {

// A container engine on a Unix socket, as far as its readers can tell: versions, lists, events and
// logs with `since` and `follow`. What goes wrong with real ones can be ordered.
class FakeDocker {
 public:
  struct Container {
    std::string name;
    std::string labels = R"({"aliyun.logs.catalina":"stdout"})";
    bool tty = false;
    bool running = true;
    int start_count = 1;
    // Instead of a log: this status and message.
    unsigned error_status = 0;
    std::string error_message;
  };

  FakeDocker();
  ~FakeDocker();
  FakeDocker(const FakeDocker&) = delete;
  FakeDocker& operator=(const FakeDocker&) = delete;

  std::string socket() const { return path_; }

  // Everything below may be called at any time.
  void add_container(const std::string& id, Container container);
  void write_log(const std::string& id,
                 std::int64_t time_ns,
                 const std::string& text,
                 int stream = 1);
  void stop_container(const std::string& id);
  void start_container(const std::string& id);
  void remove_container(const std::string& id);
  // The engine goes away with all connections, and comes back with what it stored.
  void stop();
  void start();

  void set_version(const std::string& max_version, const std::string& min_version);
  // No event is sent: readers must find out by listing.
  void mute_events();
  // Each log breaks off after so many bytes, wherever that is; 0: never.
  void break_logs_after(std::size_t bytes);
  // Size of the chunks of HTTP.
  void set_chunk_size(std::size_t bytes);

  std::vector<std::string> requests() const;

 private:
  struct LogChunk {
    std::int64_t time_ns = 0;
    int stream = 1;
    std::string text;
  };

  struct ContainerState {
    Container container;
    std::vector<LogChunk> log;
  };

  struct Connection {
    int socket = -1;
    std::thread thread;
  };

  void accept_loop(int listener);
  void serve(int socket);
  void handle_request(int socket, const std::string& path, const std::string& query);
  void send_events(int socket);
  void send_log(int socket, const std::string& id, std::int64_t since_ns);
  std::string list_json() const;
  std::string inspect_json(const std::string& id) const;
  bool send_chunks(int socket, const std::string& bytes, std::size_t& budget);
  void emit_event(const std::string& action);

  std::string directory_;
  std::string path_;
  mutable std::mutex mutex_;
  std::condition_variable wake_;
  std::map<std::string, ContainerState> containers_;
  std::vector<std::string> events_;
  std::vector<std::string> requests_;
  std::string max_version_ = "1.41";
  std::string min_version_ = "1.12";
  bool muted_ = false;
  bool running_ = false;
  std::size_t break_after_bytes_ = 0;
  std::size_t chunk_size_ = 4096;
  int listener_ = -1;
  std::thread acceptor_;
  std::list<Connection> connections_;
};

inline constexpr std::int64_t start_ns = 1'700'000'000'000'000'000;

// "2023-11-14T22:13:20.000000001Z", always with nine digits, as the engine writes it.
std::string docker_timestamp(std::int64_t time_ns);
// One frame of a log without a terminal, with and without a time.
std::string docker_frame(int type, std::int64_t time_ns, std::string_view text);
std::string raw_docker_frame(int type, std::string_view payload);

}  // namespace graftd::test
