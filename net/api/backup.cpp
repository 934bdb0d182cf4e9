#include "net/api/backup.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace graftd {

namespace {

// Who reads and writes meanwhile waits for no more than one of them to be put together.
constexpr std::uint64_t piece_bytes = 64 << 10;
// A key that was written since the backup began is followed back, write by write.
constexpr std::uint64_t piece_keys_max = 500;
constexpr Duration patience = std::chrono::seconds(10);
constexpr Duration patience_with_leader = std::chrono::seconds(2);

}  // namespace

// When a quarter of what it can afford is gone.
bool BackupPace::allows_rest(const StatusReport& now) {
  const std::uint64_t compacted = now.revisions.compacted.value;
  const std::uint64_t older = begin_.revision.value - begin_.compacted.value;
  if (now.history_percent >= history_percent_ + 25 ||
      compacted > begin_.compacted.value + older / 4) {
    rests_left_ = {};
  }
  const bool allows = rests_left_ >= rest;
  rests_left_ -= allows ? rest : Duration{};
  return allows;
}

BackupPieces::BackupPieces(AskReplica ask, std::int64_t time_us) : ask_(std::move(ask)) {
  head_.time_us = time_us;
}

// The read through the leader brings this member up to date. Without a leader, this member's state
// is the best backup that there is.
void BackupPieces::begin(Begun done) {
  done_ = std::move(done);
  const ListRequest nothing{.keys = only(""), .extent = Extent::count};
  ask_(nothing, patience_with_leader, [self = shared_from_this()](const Answer& answer) {
    if (const auto* listed = std::get_if<Listed>(&answer.outcome)) {
      self->at_least_ = listed->revision;
    }
    self->ask_for(StatusRequest{}, &BackupPieces::ask_for_leases);
  });
}

// Goes on with the wanted outcome, and ends with any other.
template <class Wanted>
void BackupPieces::ask_for(Request request, void (BackupPieces::*go_on)(const Wanted&)) {
  ask_(std::move(request), patience, [self = shared_from_this(), go_on](const Answer& answer) {
    if (const auto* wanted = std::get_if<Wanted>(&answer.outcome)) {
      (*self.*go_on)(*wanted);
    } else {
      std::exchange(self->done_, nullptr)(answer);
    }
  });
}

void BackupPieces::ask_for_leases(const StatusReport& status) {
  head_.cluster = status.cluster;
  pace_.emplace(status);
  ask_for(LeasesRequest{.lease = {}, .level = ReadLevel::local}, &BackupPieces::begin_with);
}

void BackupPieces::begin_with(const LeasesReport& report) {
  if (report.revision < at_least_) {
    const Refused behind{ErrorCode::unavailable, "this member is lagging; try another member"};
    return std::exchange(done_, nullptr)(Answer{.outcome = behind});
  }
  head_.revision = report.revision;
  seen_ = report.revision;
  for (const LeaseReport& lease : report.leases) {
    head_.leases.emplace_back(lease.id, lease.time);
  }
  std::exchange(done_, nullptr)(writer_.begin(head_));
}

// The replica has the clock: a rest is a watch of no keys, which is answered when its time is up.
void BackupPieces::next(Take take) {
  if (!others_write_) {
    return read_piece(std::move(take));
  }
  ask_(StatusRequest{}, patience, [self = shared_from_this(), take](const Answer& answer) {
    const auto* status = std::get_if<StatusReport>(&answer.outcome);
    if (status == nullptr || !self->pace_->allows_rest(*status)) {
      return self->read_piece(take);
    }
    const WatchRequest nothing{.keys = {.from = "", .to = ""},
                               .from = answer.revisions.revision.next()};
    self->ask_(nothing, BackupPace::rest, [self, take](const Answer&) { self->read_piece(take); });
  });
}

void BackupPieces::read_piece(Take take) {
  ListRequest list{.keys = rest_, .keys_max = piece_keys_, .at = head_.revision};
  list.level = ReadLevel::local;
  ask_(std::move(list),
       patience,
       [self = shared_from_this(), take = std::move(take)](const Answer& answer) {
         const auto* listed = std::get_if<Listed>(&answer.outcome);
         if (listed == nullptr) {
           return take(std::nullopt);
         }
         self->others_write_ =
             std::exchange(self->seen_, answer.revisions.revision) != answer.revisions.revision;
         const std::vector<Cell>& cells = listed->listing.cells;
         HttpPiece piece{.bytes = cells.empty() ? "" : self->writer_.add(cells)};
         self->piece_keys_ = std::clamp<std::uint64_t>(
             cells.size() * piece_bytes / std::max<std::size_t>(piece.bytes.size(), 1),
             1,
             piece_keys_max);
         if (listed->listing.more) {
           self->rest_.from = *only(cells.back().key).to;
         } else {
           piece.bytes += self->writer_.end();
           piece.last = true;
         }
         take(std::move(piece));
       });
}

Reading read_backup(const Asked& /*asked*/) { return StatusRequest{}; }

void answer_backup(const ApiTopic& topic,
                   const ApiFacts& facts,
                   const AskReplica& ask,
                   const HttpRespond& respond) {
  const auto pieces = std::make_shared<BackupPieces>(ask, facts.time.time_since_epoch().count());
  pieces->begin([pieces, topic, facts, respond](std::variant<std::string, Answer> begun) {
    if (const auto* refused = std::get_if<Answer>(&begun)) {
      return respond(render_answer(topic, *refused, facts));
    }
    HttpResponse response;
    response.route = topic.number;
    response.headers.emplace_back("Content-Type", "application/octet-stream");
    response.headers.emplace_back("X-Graftd-Revision", std::to_string(pieces->revision().value));
    response.body = std::move(std::get<std::string>(begun));
    response.more = [pieces](const HttpGoOn& go_on) {
      pieces->next([go_on](std::optional<HttpPiece> piece) {
        if (piece) {  // else the connection ends, so that nobody takes it for a whole one
          go_on(*std::move(piece));
        }
      });
    };
    respond(std::move(response));
  });
}

}  // namespace graftd
