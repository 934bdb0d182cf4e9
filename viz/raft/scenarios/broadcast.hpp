#pragma once

#include "viz/raft/scenarios/observer.hpp"

#include <vector>

namespace graftd::scenarios {

// Passes everything on to several observers, in their order.
class Broadcast final : public Observer {
 public:
  std::vector<Observer*> observers;

  void on_clear() override { notify(&Observer::on_clear); }

  void on_event(const event::Event& event) override { notify(&Observer::on_event, event); }

  void on_send(const Packet& packet) override { notify(&Observer::on_send, packet); }

  void before_delivery(const Packet& packet) override {
    notify(&Observer::before_delivery, packet);
  }

  void on_delivery(const Packet& packet) override { notify(&Observer::on_delivery, packet); }

  void on_loss(const Packet& packet, Loss loss) override {
    notify(&Observer::on_loss, packet, loss);
  }

  void on_hold(const Packet& packet) override { notify(&Observer::on_hold, packet); }

  void on_cut(const NodeId& a, const NodeId& b) override { notify(&Observer::on_cut, a, b); }

  void on_heal(const NodeId& a, const NodeId& b) override { notify(&Observer::on_heal, a, b); }

  void on_request(const NodeId& id, kv::RequestId request_id, const kv::Request& request) override {
    notify(&Observer::on_request, id, request_id, request);
  }

  void on_response(kv::RequestId request_id, const kv::Response& response) override {
    notify(&Observer::on_response, request_id, response);
  }

  void on_crash(const NodeId& id) override { notify(&Observer::on_crash, id); }

  void on_omission(Rule rule) override { notify(&Observer::on_omission, rule); }

  void on_deviation(const NodeId& id, Rule rule) override {
    notify(&Observer::on_deviation, id, rule);
  }

  void on_vote_lost(const NodeId& id, const raft::HardState& lost) override {
    notify(&Observer::on_vote_lost, id, lost);
  }

  void before_time_passes() override { notify(&Observer::before_time_passes); }

  void on_pause(Duration duration) override { notify(&Observer::on_pause, duration); }

  void on_idle() override { notify(&Observer::on_idle); }

 private:
  template <class Method, class... Values>
  void notify(Method method, const Values&... arguments) {
    for (Observer* observer : observers) {
      (observer->*method)(arguments...);
    }
  }
};

}  // namespace graftd::scenarios
