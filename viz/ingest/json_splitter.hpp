#pragma once

#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

namespace graftd::viz::ingest {

// Takes the body of a request apart into the texts of its JSON values, without building any of
// them: the elements of an array, or values one after another (NDJSON, joined objects, or a single
// one). Where the brackets of a value do not close, or it is too long, the rest of the body is
// taken line by line, so that one broken value costs no other.
//
// This class matches brackets instead of using boost::json::stream_parser, because that parser
// stops at the first error and cannot find the end of the bad value. Logstash sends a batch as an
// array on one line, so one syntax error, invalid UTF-8 sequence or deeply nested value would lose
// all later elements of the batch.
class JsonSplitter {
 public:
  JsonSplitter(std::string_view body, std::size_t element_bytes_max);

  // The next one; nothing at the end. What is too long comes as a text that is no JSON.
  std::optional<std::string_view> next();

 private:
  void skip_separators();
  std::optional<std::string_view> next_value();
  std::string_view next_line();

  std::string_view input_;
  std::size_t element_bytes_max_;
  bool in_array_ = false;
  bool by_line_ = false;
};

// Takes away what terminals and containers leave around a line: carriage returns, the echo of ^C,
// ^Z and ^\ and colour sequences, the latter two only in front of it.
std::string_view clean_line(std::string_view line);

// Collectors join no more; what claims it would make many events out of few bytes.
inline constexpr std::size_t joined_lines_max = 1024;

// Several objects that were joined by newlines are told apart; any other text is one line.
std::vector<std::string_view> split_joined_lines(std::string_view message);

}  // namespace graftd::viz::ingest
