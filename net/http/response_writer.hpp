#pragma once

#include "net/clients/client_budget.hpp"
#include "net/clients/output_parts.hpp"
#include "net/http/message.hpp"
#include "net/http/server.hpp"
#include "net/http/socket.hpp"

#include <cstddef>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace graftd::http {

// Frees the unused capacity of a large `body`. Appending may have doubled the capacity, which is
// what the client is charged for until the body has been sent.
void release_spare_capacity(std::string& body);

// Holds the output of one HTTP/1.x connection, a response or a chunk, until the socket has accepted
// it.
class ResponseWriter {
 public:
  // Returns the buffer for the response header, which is sent first. Its memory is reused.
  std::string& header() { return header_; }

  // Returns the memory that stays allocated between responses, in bytes.
  std::size_t retained_bytes() const { return header_.capacity(); }

  void set_body(std::string body);

  // Makes `chunk` the output after header(), in the chunked transfer coding (RFC 9112 §7.1) unless
  // the client uses HTTP/1.0.
  void set_chunk(Chunk chunk, bool is_http10);

  // Writes as much as `socket` accepts without blocking, which is almost always everything. Returns
  // false if the connection has failed. Call it once for each output.
  bool write_some(Socket& socket);

  // Returns the output that has not been written.
  std::span<const boost::asio::const_buffer> unwritten() const {
    return std::span(pieces_).subspan(next_piece_);
  }

  // Advances past `size` written bytes.
  void consume(std::size_t size);
  // Charges the output to `account`, or updates the charge. Call it before each blocked write.
  void charge(net::ClientAccount& account);
  // Frees the output and its charges, so that an idle connection does not retain them.
  void release();

 private:
  std::string header_;
  std::string body_;
  net::OutputParts parts_;                         // Sent after body_. Its prefix is unused.
  std::vector<boost::asio::const_buffer> pieces_;  // The non-empty pieces of the output above.
  std::size_t next_piece_ = 0;
  net::Charge memory_;
  net::Charge shared_;
};

}  // namespace graftd::http
