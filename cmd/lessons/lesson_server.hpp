#pragma once

#include "cmd/lessons/course.hpp"
#include "cmd/lessons/small_cluster.hpp"
#include "viz/server/lesson_cluster.hpp"

#include <boost/asio/steady_timer.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace graftd::lessons {

// The small cluster at the pace of the real clock, in a vizor: what pages ask for is done to it,
// and what its servers tell goes into the record. All on the loop's thread.
class LessonServer final : public viz::server::LessonCluster {
 public:
  // Whoever watches the cluster remembers all that was ever confirmed, so its life has an end: the
  // next command is refused, and the page says what to do.
  static constexpr std::size_t commands_max = 10'000;
  static constexpr std::size_t text_bytes_max = 100;  // of a key, and of a value

  LessonServer(boost::asio::io_context& loop, viz::sources::Env env);

  std::string lessons_json() const override;
  void handle_command(std::string_view body, const Responder& respond) override;

 private:
  void schedule_advance(Duration delay);
  // Lets the cluster go on to the present, and hands over what it told.
  void advance();
  http::Response begin_lesson(std::string_view id);
  void write(std::string_view key, std::string_view value, const Responder& respond);
  http::Response apply_node_action(std::string_view action,
                                   std::string_view node,
                                   std::string_view peer);

  viz::sources::Env env_;
  std::int64_t start_us_;  // of the cluster, by vizor's clock
  std::string
      pending_lines_;  // that vizor has not taken yet; the cluster stands still while it has some
  bool delivery_in_flight_ = false;
  SmallCluster cluster_;
  LessonRunner runner_;
  std::size_t command_count_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();  // what is still posted finds nobody
  boost::asio::steady_timer timer_;
};

}  // namespace graftd::lessons
