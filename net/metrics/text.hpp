#pragma once

#include "net/histogram.hpp"
#include "net/http/message.hpp"

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

namespace graftd::metrics {

// Builds the answer to `GET /metrics` in the text format of Prometheus
// (prometheus.io/docs/instrumenting/exposition_formats). A metric begins with its name and what it
// means; its samples follow, and there may be none.
class TextWriter {
 public:
  using Labels = std::initializer_list<std::pair<std::string_view, std::string_view>>;

  void counter(std::string_view name, std::string_view help) {
    begin_metric("counter", name, help);
  }

  void gauge(std::string_view name, std::string_view help) { begin_metric("gauge", name, help); }

  void histogram(std::string_view name, std::string_view help) {
    begin_metric("histogram", name, help);
  }

  // Of the metric that began last.
  void sample(Labels labels, std::uint64_t value);
  void sample(Labels labels, double value);
  void sample(Labels labels, const net::Histogram::Snapshot& snapshot);

  // With their only sample.
  template <class Value>
  void counter(std::string_view name, std::string_view help, Value value) {
    counter(name, help);
    sample({}, value);
  }

  void histogram(std::string_view name,
                 std::string_view help,
                 const net::Histogram::Snapshot& snapshot) {
    histogram(name, help);
    sample({}, snapshot);
  }

  template <class Value>
  void gauge(std::string_view name, std::string_view help, Value value) {
    gauge(name, help);
    sample({}, value);
  }

  // Nothing is added after that.
  http::Response to_response() &&;

 private:
  void begin_metric(std::string_view type, std::string_view name, std::string_view help);
  void begin_sample(std::string_view suffix, Labels labels, std::string_view upper_bound = {});

  std::string name_;
  std::string text_;
};

}  // namespace graftd::metrics
