#include "net/clients/round_robin.hpp"

#include <doctest/doctest.h>

#include <string>

// Tests the order in which the queues of a RoundRobin are served.

namespace graftd::net {

TEST_CASE("clients take turns in the order of their arrival, at each level") {
  RoundRobin<std::string, RoundRobin<int, Fifo<char>>> users;
  users["zoe"][2].push('a');
  users["zoe"][2].push('b');
  users["zoe"][1].push('c');
  users["ann"][1].push('d');
  std::string order;
  while (!users.empty()) {
    order += users.pop();
  }
  CHECK(order == "adcb");
}

TEST_CASE("a queue that cannot use its turn keeps its items and does not block the others") {
  RoundRobin<int, Fifo<char>> clients;
  clients[1].push('-');
  clients[2].push('a');
  const auto take_letter = [](Fifo<char>& queue) {
    return queue.front() != '-' && queue.pop() == 'a';
  };
  CHECK(clients.visit_in_turn(take_letter));
  CHECK_FALSE(clients.visit_in_turn(take_letter));
  CHECK(clients.pop() == '-');
  CHECK(clients.empty());
}

}  // namespace graftd::net
