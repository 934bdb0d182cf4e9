#pragma once

#include "net/etcdclient/client.hpp"
#include "store/archive/archiver_state.hpp"
#include "store/archive/writer.hpp"

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

// `graftd archive`: follows a graftd or an etcd as a client that only reads, and writes the files
// that store/archive/archive.hpp describes.
//
//   command.cpp      the flags, the metrics, `status` and `verify`
//   archiver.hpp     `run`: connections, the watch, and when to publish a segment
//   destination.hpp  the directory: its room, its checks, the delays, and when a base is due
//   base_job.hpp     saves and checks one base on another thread
//
// Every failure ends the connection and takes the same way back: the next connection, to the next
// endpoint, starts from what the files say. A crash is therefore no special case.
//
// A watch that catches up, and a snapshot, cost the source much more than the archiver. So neither
// is requested unless the disk can take files, and each waits longer after every attempt that
// published nothing. Connections that fail before that are retried promptly.

namespace graftd::archive {

// The settings of `graftd archive run`.
struct Settings {
  std::string directory{};
  etcdclient::Options source{};
  Duration interval = std::chrono::seconds(10);  // Between segments.
  Duration base_interval = std::chrono::hours(24);
  store::archive::Retention retention{};
  std::optional<std::uint64_t> accepted_cluster{};  // It may replace the archived cluster.
};

// What the archiver reports. Any thread may read it. Times are Unix times, or 0 for none.
struct Measurements {
  std::atomic<std::int64_t> restorable_until_us = 0;
  std::atomic<std::int64_t> base_time_us = 0;
  std::atomic<std::uint64_t> revision = 0;
  std::atomic<std::uint64_t> source_revision = 0;
  std::atomic<std::uint64_t> bytes = 0;
  std::atomic<std::uint64_t> gaps = 0;
  std::atomic<std::uint64_t> errors = 0;
  std::atomic<std::uint64_t> damage = 0;
  std::array<std::atomic<bool>, store::archive::condition_names.size()> conditions{};
};

// Archives until `is_stopping` becomes true, and logs what goes wrong meanwhile. Throws
// std::runtime_error if the directory cannot be used, or the endpoints serve another cluster.
void run_archiver(const Settings& settings,
                  Measurements& measurements,
                  const std::atomic<bool>& is_stopping);

}  // namespace graftd::archive
