#pragma once

#include "cmd/vizor/lessons/lesson_runner.hpp"
#include "cmd/vizor/lessons/small_cluster.hpp"
#include "viz/server/lesson_cluster.hpp"

#include <boost/asio/steady_timer.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

// The interactive Raft lessons of `graftd vizor lessons` (docs/guides/raft-lessons.md). They let a
// user stop, partition and write to a cluster and watch the result in vizor's web UI, without any
// real nodes, network or files. The cluster is simulated in this process by viz/sim, so it runs the
// production Raft code, with messages and timeouts slowed down enough to watch.
//
//   SmallCluster        the simulated cluster and the faults that a user can apply to it
//   Lesson              a lesson's texts, steps and quiz; lesson.cpp defines all lessons
//   LessonRunner        executes the steps of one lesson at a time (lesson_runner.hpp)
//   LessonServer        connects these to vizor's server and to real time
//   vizor_lessons.cpp   the subcommand, which starts vizor's server on a loopback address
//
// A timer advances simulated time in step with vizor's clock. The cluster's event lines enter vizor
// like those of any other source, so the web UI treats the cluster like a real one. Commands from
// the web UI act on the simulated cluster instead of on real nodes.
//
// Everything runs on vizor's event loop thread. Nothing is persisted, and all browsers share one
// cluster and its lesson progress.

namespace graftd::lessons {

// Runs a SmallCluster and its lessons in real time inside vizor. The server applies commands from
// the web UI to the cluster and delivers the cluster's events to vizor's event log. Not
// thread-safe: use it only on the event loop's thread.
class LessonServer final : public viz::server::LessonCluster {
 public:
  // The maximum number of web UI commands that the server accepts in its lifetime. The simulated
  // disks keep all their data in memory, so the cluster cannot accept writes forever.
  // Later commands get a 409 response that asks the user to restart the program.
  static constexpr std::size_t commands_max = 10'000;
  // The largest key, and the largest value, that a put command accepts.
  static constexpr std::size_t text_bytes_max = 100;

  // Boots the simulated cluster, runs it until it has a leader, and starts a timer on `loop` that
  // advances it. `env` provides the clock and receives the cluster's events as lines of JSON.
  LessonServer(boost::asio::io_context& loop, viz::sources::Env env);

  // Returns the body of GET /api/lessons: all lessons with the times of their steps, the node
  // names, and the running lesson, if any.
  std::string lessons_json() const override;
  // Executes the JSON command in the body of POST /api/command: lesson, put, add, kill, start,
  // pause, resume, isolate, cut or clear. Calls `respond` once: immediately, or for a put when its
  // outcome is known. An invalid command gets a 400 response.
  void handle_command(std::string_view body, const Responder& respond) override;
  // Reads the store of the leader. Responds with 502 if there is none.
  void read_store(http::Request request, const Responder& respond) override;

 private:
  void schedule_advance(Duration delay);
  // Runs the cluster toward the current time, delivers its event lines to vizor, and schedules the
  // next call.
  void advance();
  http::Response begin_lesson(std::string_view id);
  void write(std::string_view key, std::string_view value, const Responder& respond);
  http::Response apply_node_action(std::string_view action,
                                   std::string_view node,
                                   std::string_view peer);

  viz::sources::Env env_;
  std::int64_t start_us_;  // vizor's clock reading at simulated time 0.
  // Event lines that vizor has not accepted yet. Simulated time stops while there are any.
  std::string pending_lines_;
  bool delivery_in_flight_ = false;
  SmallCluster cluster_;
  LessonRunner runner_;
  std::size_t command_count_ = 0;
  // Callbacks hold a weak_ptr to this, to detect that the server has been destroyed.
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
  boost::asio::steady_timer timer_;
};

// Creates a LessonServer. This is a viz::server::LessonClusterFactory.
std::unique_ptr<viz::server::LessonCluster> make_lesson_server(boost::asio::io_context& loop,
                                                               viz::sources::Env env);

}  // namespace graftd::lessons
