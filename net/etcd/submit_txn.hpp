#pragma once

#include "net/etcd/handler.hpp"

#include <utility>
#include <variant>

namespace graftd {

// Carries it out, and gives the answer, with its header, to `write(told, decided)`, which replies.
// What could not be decided is replied here.
template <class Told, class Write>
void decide(EtcdStore& store,
            KeyTransaction transaction,
            const EtcdReply<Told>& reply,
            Write write) {
  store.ask(
      TransactionRequest{std::move(transaction)},
      [self = store.shared_from_this(), reply, write = std::move(write)](const Answer& answer) {
        const auto* decided = std::get_if<Decided>(&answer.outcome);
        if (decided == nullptr) {
          return reply(status_of(answer.outcome));
        }
        Told told;
        self->write_header(*told.mutable_header(), answer, decided->revision);
        write(std::move(told), *decided);
      });
}

// One operation of whose outcome nothing but the header is told.
template <class Told>
void decide(EtcdStore& store, Operation operation, const EtcdReply<Told>& reply) {
  KeyTransaction transaction;
  transaction.then.push_back(std::move(operation));
  decide<Told>(store, std::move(transaction), reply, [reply](Told told, const Decided&) {
    reply(std::move(told));
  });
}

}  // namespace graftd
