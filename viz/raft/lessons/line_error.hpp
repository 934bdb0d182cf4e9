#pragma once

#include <cstddef>
#include <stdexcept>
#include <string>

namespace graftd::lessons {

// An error in one line of a script. what() is meant for the script's author.
class LineError : public std::runtime_error {
 public:
  LineError(std::size_t line, const std::string& message)
      : std::runtime_error(message), line_(line) {}

  // Returns the number of the line, counting from 1.
  std::size_t line() const { return line_; }

 private:
  std::size_t line_;
};

}  // namespace graftd::lessons
