#include "net/http/threads.hpp"

#include "net/http/protocol_upgrade.hpp"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <optional>
#include <pthread.h>
#include <thread>
#include <utility>

namespace graftd::http {

namespace asio = boost::asio;

// One server of the pool, with its event loop and thread.
struct ServerPool::Shard {
  // Empty if the server runs on the caller's loop.
  std::optional<asio::io_context> own_loop;
  std::optional<asio::executor_work_guard<asio::io_context::executor_type>> work_guard;
  asio::io_context& loop;
  Server server;
  std::thread thread;

  // Creates a server that runs on `caller_loop`.
  Shard(asio::io_context& caller_loop,
        const ServerOptions& options,
        const HandlerFactory& make_handler)
      : loop(caller_loop), server(loop, options, make_handler(loop)) {}

  // Creates a server with its own loop, whose thread ServerPool::start() launches.
  Shard(const ServerOptions& options,
        const HandlerFactory& make_handler,
        std::shared_ptr<RejectionLog> rejections)
      : own_loop(std::in_place, 1),
        work_guard(asio::make_work_guard(*own_loop)),
        loop(*own_loop),
        server(loop, options, make_handler(loop), std::move(rejections)) {}

  ~Shard() {
    if (own_loop) {
      own_loop->stop();
    }
    if (thread.joinable()) {
      thread.join();
    }
  }

  Shard(const Shard&) = delete;
  Shard& operator=(const Shard&) = delete;
};

ServerPool::ServerPool(asio::io_context& loop,
                       const ServerOptions& options,
                       std::size_t threads,
                       const HandlerFactory& make_handler)
    : loop_(loop) {
  if (threads == 0) {
    shards_.push_back(std::make_unique<Shard>(loop, options, make_handler));
  }
  ServerOptions shared_options = options;
  if (!shared_options.budget) {
    shared_options.budget = std::make_shared<net::ClientBudget>();
  }
  const auto rejections = std::make_shared<RejectionLog>();
  while (shards_.size() < threads) {
    shards_.push_back(std::make_unique<Shard>(shared_options, make_handler, rejections));
  }
}

ServerPool::~ServerPool() = default;

void ServerPool::set_authenticator(
    const std::function<Authenticator(asio::io_context& server_loop)>& make_authenticator) {
  for (const std::unique_ptr<Shard>& shard : shards_) {
    shard->server.set_authenticator(make_authenticator(shard->loop));
  }
}

void ServerPool::on_http2(
    const std::function<UpgradeHandler(asio::io_context& server_loop)>& make_handler) {
  for (const std::unique_ptr<Shard>& shard : shards_) {
    shard->server.on_http2(make_handler(shard->loop));
  }
}

void ServerPool::listen(const std::string& host, std::uint16_t port) {
  share_listener(net::ListeningSocket({.address = {host, port}}));
}

void ServerPool::share_listener(const net::ListeningSocket& socket) {
  for (const std::unique_ptr<Shard>& shard : shards_) {
    shard->server.share_listener(socket);
  }
}

void ServerPool::set_grpc_policy(ConnectionPolicy policy) {
  for (const std::unique_ptr<Shard>& shard : shards_) {
    asio::post(shard->loop, [&server = shard->server, policy] { server.set_grpc_policy(policy); });
  }
}

std::uint16_t ServerPool::port() const { return shards_.front()->server.port(); }

ServerStats ServerPool::stats() const {
  const Server& primary = shards_.front()->server;
  ServerStats stats{.connections = primary.connections(),
                    .in_flight_requests = primary.in_flight_requests(),
                    .in_flight_bytes = primary.in_flight_bytes(),
                    .rejections = primary.rejections(),
                    .latencies = primary.latencies().snapshot()};
  for (std::size_t i = 1; i < shards_.size(); ++i) {
    const std::vector<net::Histogram::Snapshot> latencies =
        shards_[i]->server.latencies().snapshot();
    for (std::size_t bucket = 0; bucket < latencies.size(); ++bucket) {
      stats.latencies[bucket] += latencies[bucket];
    }
  }
  return stats;
}

void ServerPool::start() {
  for (const std::unique_ptr<Shard>& shard : shards_) {
    if (shard->own_loop) {
      shard->thread = std::thread([&server_loop = *shard->own_loop] {
        pthread_setname_np(pthread_self(), "graftd-http");
        server_loop.run();
      });
    }
  }
}

void ServerPool::stop(Duration grace, std::function<void()> done) {
  on_drained_ = std::move(done);
  draining_count_ = shards_.size();
  for (const std::unique_ptr<Shard>& shard : shards_) {
    asio::post(shard->loop, [this, &shard = *shard, grace] {
      shard.server.stop(grace, [this] {
        asio::post(loop_, [this] {
          --draining_count_;
          if (draining_count_ == 0) {
            std::exchange(on_drained_, nullptr)();
          }
        });
      });
    });
  }
}

}  // namespace graftd::http
