#include "viz/explain/etcd.hpp"

#include "viz/scanner.hpp"

#include <algorithm>
#include <array>

namespace graftd::viz::foreign {

namespace {

// A stream is given up after so long without a byte.
constexpr std::int64_t silence_us = 5 * us_per_s;

// A journal leaves the level out. These words are of a process that ends, and of nothing else.
bool sounds_last(std::string_view message) {
  constexpr std::array<std::string_view, 6> begins = {"tocommit(",
                                                      "raft save ",
                                                      "cannot commit tx (",
                                                      "create wal error",
                                                      "read wal error",
                                                      "WAL error ("};
  return message.find(" state.commit ") != std::string_view::npos ||
         message.ends_with(" has already been bootstrapped") ||
         std::any_of(begins.begin(), begins.end(), [&](std::string_view begin) {
           return message.starts_with(begin);
         });
}

// What etcd's text logs write last: capnslog's critical, and raft's own.
bool is_last(const Line& line) {
  return (line.form == Form::etcd_text && line.level == "C") ||
         (line.form == Form::raft_text && (line.level == "PANIC" || line.level == "FATAL")) ||
         (line.form == Form::bare && sounds_last(line.message));
}

// It says that the other one takes nothing, and not that it says nothing: whoever reads from it
// tells that.
bool is_stuck_write(std::string_view error) {
  return error.find("write tcp ") != std::string_view::npos &&
         error.find("i/o timeout") != std::string_view::npos;
}

}  // namespace

void add_loss(std::string_view peer, std::string_view error, Names& names, Told& told) {
  const auto loss = loss_in(error);
  const Key other = names.key(Names::Kind::id, peer);
  // A member that has just started does not know its peers yet; one that was removed is refused.
  if (!loss || other == 0 || is_stuck_write(error) ||
      error.find("permanently removed") != std::string_view::npos) {
    return;
  }
  Fact& fact = told.add(What::connection, other);
  fact.choice = static_cast<std::uint8_t>(*loss);
  fact.b = error.find("dial ") == std::string_view::npos ? 1 : 0;
  if (error.find("i/o timeout") != std::string_view::npos &&
      error.find("failed to dial") == std::string_view::npos) {
    fact.when.from_us = -silence_us;
  }
}

void add_probe(std::string_view peer, std::string_view error, Names& names, Told& told) {
  if (loss_in(error) == story::Connection::Loss::refused) {
    told.add(What::unreachable, names.key(Names::Kind::id, peer));
  }
}

// "tocommit(8) is out of range [lastIndex(3)]. Was the raft log corrupted, truncated, or lost?":
// without the question.
void add_failure(std::string_view words, Told& told) {
  const std::size_t end = words.ends_with('?') ? words.rfind(". ") : std::string_view::npos;
  Fact& fact = told.add(What::ended);
  fact.choice = static_cast<std::uint8_t>(story::Ended::Why::failed);
  fact.text = words.substr(0, end);
}

void read_etcd(Line& line, Names& names, Told& told) {
  if (read_raft_message(line.message, names, told)) {
    return;
  }
  if (line.form == Form::etcd_json) {
    read_server_fields(line, names, told);
  } else if (!read_server_text(line.message, names, told) && is_last(line)) {
    add_failure(line.message, told);
  }
}

void add_slow(What what, Key other, std::int64_t took_us, std::int64_t began_us, Told& told) {
  if (took_us > 0) {
    Fact& fact = told.add(what, other);
    fact.a = static_cast<std::uint64_t>(took_us);
    fact.when.from_us = -began_us;
  }
}

}  // namespace graftd::viz::foreign
