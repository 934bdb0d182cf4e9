#include "viz/explain/etcd.hpp"
#include "viz/scanner.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace graftd::viz::foreign {

namespace {

using Phase = story::Transfer::Phase;
using Why = story::Ended::Why;

void read_start(Words words, Names&, Told& told) {
  told.begins = true;
  told.program = "etcd";
  told.version = words.rest();
  told.add(What::began).a = 1;
}

void read_name(Words words, Names&, Told& told) { told.name = words.rest(); }

// "8364ea7a5a9e6c77 in cluster c41579c44a7c4275"
void read_fresh(Words words, Names& names, Told& told) {
  told.own = id_key(names, words.hex());
  told.add(What::began).choice = choice_of(Past::none);
}

void read_restart(Words words, Names& names, Told& told) {
  told.own = id_key(names, words.hex());
  told.add(What::began).choice = choice_of(Past::some);
}

void read_published(Words words, Names&, Told& told) {
  told.name = words.until(" ClientURLs:");
  told.add(What::serves);
}

void read_signal(Words words, Names&, Told& told) {
  if (words.rest().find(" signal, shutting down") != std::string_view::npos) {
    told.add(What::ended).choice = choice_of(Why::asked);
  }
}

// "8364ea7a5a9e6c77 (stream Message reader)": the first one is followed by the reason, and for the
// others it is the same.
void read_lost_stream(Words words, Names& names, Told& told) {
  const std::string_view peer = words.hex();
  if (words.rest().ends_with(" reader)")) {
    told.add(What::lost_too, id_key(names, peer)).b = 1;
  }
}

// "8364ea7a5a9e6c77 on stream Message (unexpected EOF)"
void read_failed_stream(Words words, Names& names, Told& told) {
  const std::string_view peer = words.hex();
  add_loss(peer, words.rest(), names, told);
}

void read_peer(Words words, Names& names, Told& told) {
  const std::string_view peer = words.hex();
  if (words.take(" became active")) {
    told.add(What::connected, id_key(names, peer));
  }
}

void read_probe(Words words, Names& names, Told& told) {
  const std::string_view peer = words.hex();
  add_probe(peer, words.rest(), names, told);
}

// "http://10.0.0.1:2380) of member 8364ea7a5a9e6c77 (Get ...: connection refused)"
void read_unreached(Words words, Names& names, Told& told) {
  words.until(") of member ");
  read_probe(words, names, told);
}

// "8364ea7a5a9e6c77 is too high [4.2s > 1s]"
void read_drift(Words words, Names& names, Told& told) {
  const Key peer = id_key(names, words.hex());
  const auto ahead = read_duration(between(words.rest(), "[", " > "));
  add_slow(What::clock_ahead, peer, ahead.value_or(0), 0, told);
}

void read_slow_sync(Words words, Names&, Told& told) {
  const std::int64_t took_us = read_duration(words.until(",")).value_or(0);
  add_slow(What::slow_disk, 0, took_us, took_us, told);
}

// "100ms timeout for 1.4s, to 8364ea7a5a9e6c77)"; before etcd 3.4 without whom.
void read_late_heartbeat(Words words, Names& names, Told& told) {
  const std::int64_t interval_us = read_duration(words.until(" timeout for ")).value_or(0);
  const std::string_view rest = words.rest();
  const std::int64_t late_us = read_duration(rest.substr(0, rest.find_first_of(",)"))).value_or(0);
  const std::string_view to = between(rest, ", to ", ")");
  add_slow(What::late_heartbeat, id_key(names, to), late_us, late_us + 2 * interval_us, told);
}

// "8364ea7a5a9e6c77 [http://127.0.0.11:26480] to cluster c41579c44a7c4275"; one "from store" is
// what a start finds.
void read_added(Words words, Names& names, Told& told) {
  const Key member = id_key(names, words.hex());
  names.same(member, names.key(Names::Kind::address, between(words.rest(), "[", "]")));
  if (words.rest().find("from store") == std::string_view::npos) {
    told.add(What::added, member);
  }
}

void read_removed(Words words, Names& names, Told& told) {
  told.add(What::removed, id_key(names, words.hex()));
}

void read_removed_self(Words, Names&, Told& told) {
  add_failure("the member has been permanently removed from the cluster", told);
}

// "8364ea7a5a9e6c77"
void read_alarm(Words words, Names& names, Told& told) {
  told.add(What::full, id_key(names, words.hex())).a = 1;
}

// "action:DEACTIVATE memberID:9469... alarm:NOSPACE "
void read_no_alarm(Words words, Names&, Told& told) {
  if (words.rest().find("NOSPACE") != std::string_view::npos) {
    told.add(What::full);
  }
}

// "[index: 20180, from: 873f87b14fc8619c, ... took: 572ms]"
void read_snapshot(Words words, Names& names, Told& told) {
  const std::string_view from = Words(between(words.rest(), "from: ", "]")).hex();
  const std::int64_t took_us = read_duration(between(words.rest(), "took: ", "]")).value_or(0);
  Fact& fact = told.add(What::caught_up, id_key(names, from));
  fact.b = static_cast<std::uint64_t>(std::max<std::int64_t>(took_us, 0));
  fact.when.from_us = -std::max<std::int64_t>(took_us, 0);
}

struct Reader {
  std::string_view begin;
  void (*read)(Words, Names&, Told&);
};

constexpr std::array text_readers = {
    Reader{"etcd Version: ", read_start},
    Reader{"name = ", read_name},
    Reader{"starting member ", read_fresh},
    Reader{"restarting member ", read_restart},
    Reader{"published {Name:", read_published},
    Reader{"received ", read_signal},
    Reader{"lost the TCP streaming connection with peer ", read_lost_stream},
    Reader{"failed to read ", read_failed_stream},
    Reader{"failed to dial ", read_failed_stream},
    Reader{"failed to write ", read_failed_stream},
    Reader{"failed to heartbeat ", read_failed_stream},
    Reader{"peer ", read_peer},
    Reader{"health check for peer ", read_probe},
    Reader{"failed to reach the peerURL(", read_unreached},
    Reader{"the clock difference against peer ", read_drift},
    Reader{"sync duration of ", read_slow_sync},
    Reader{"failed to send out heartbeat on time (exceeded the ", read_late_heartbeat},
    Reader{"added member ", read_added},
    Reader{"removed member ", read_removed},
    Reader{"the member has been permanently removed", read_removed_self},
    Reader{"alarm NOSPACE raised by peer ", read_alarm},
    Reader{"alarm disarmed ", read_no_alarm},
    Reader{"successfully received and saved database snapshot ", read_snapshot},
    Reader{"received and saved database snapshot ", read_snapshot},
};

// "X starts leadership transfer from X to Y"
bool read_transfer(Words words, Names& names, Told& told) {
  const std::string_view own = words.hex();
  const bool begins = words.take(" starts leadership transfer from ");
  const bool ends = !begins && words.take(" finished leadership transfer from ");
  const bool fails = !begins && !ends && words.take(" failed to transfer leadership");
  if (own.empty() || (!begins && !ends && !fails)) {
    return false;
  }
  words.hex();
  const Key to = words.take(" to ") ? id_key(names, words.hex()) : 0;
  told.own = id_key(names, own);
  told.add(What::transfer, to).choice = choice_of(begins ? Phase::begun
                                                  : ends ? Phase::done
                                                         : Phase::failed);
  return true;
}

// "starting member X in cluster C", "added member X [...] to cluster C"
std::string_view cluster_in(std::string_view message) {
  constexpr std::string_view label = " cluster ";
  const std::size_t at = message.find(label);
  return at == std::string_view::npos ? "" : Words(message.substr(at + label.size())).hex();
}

}  // namespace

bool read_server_text(std::string_view message, Names& names, Told& told) {
  const auto reader = std::find_if(text_readers.begin(), text_readers.end(), [&](const Reader& it) {
    return message.starts_with(it.begin);
  });
  if (reader == text_readers.end()) {
    return read_transfer(Words(message), names, told);
  }
  reader->read(Words(message.substr(reader->begin.size())), names, told);
  told.cluster = cluster_in(message);
  return true;
}

}  // namespace graftd::viz::foreign
