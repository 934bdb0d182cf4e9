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

namespace graftd::sim {

// The small cluster at the pace of the real clock, in a vizor: what pages ask for is done to it,
// and what its servers tell goes into the record. All on the loop's thread.
class LessonRoom final : public viz::Classroom {
 public:
  // Whoever watches the cluster remembers all that was ever confirmed, so its life has an end: the
  // next command is refused, and the page says what to do.
  static constexpr std::size_t commands_max = 10'000;
  static constexpr std::size_t text_bytes_max = 100;  // of a key, and of a value

  LessonRoom(boost::asio::io_context& loop, viz::SourceWorld world);

  std::string lessons() const override;
  void command(std::string_view body, const Respond& respond) override;

 private:
  void arm(Duration delay);
  // Lets the cluster go on to the present, and hands over what it told.
  void go_on();
  HttpResponse begin_lesson(std::string_view id);
  void write(std::string_view key, std::string_view value, const Respond& respond);
  HttpResponse treat(std::string_view verb, std::string_view node, std::string_view peer);

  viz::SourceWorld world_;
  std::int64_t start_us_;  // of the cluster, by vizor's clock
  std::string lines_;  // that vizor has not taken yet; the cluster stands still while it has some
  bool reading_ = false;
  SmallCluster cluster_;
  Course course_;
  std::size_t commands_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();  // what is still posted finds nobody
  boost::asio::steady_timer timer_;
};

}  // namespace graftd::sim
