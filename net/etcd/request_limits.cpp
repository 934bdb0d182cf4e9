#include "net/etcd/request_limits.hpp"

#include "core/bytes.hpp"

#include <algorithm>
#include <cstdint>
#include <google/protobuf/descriptor.h>

namespace graftd::etcd {

namespace {

// Walks through a message in protobuf's binary format without allocating memory. It stops at the
// first limit that is exceeded.
class FieldScanner {
 public:
  enum class Result : std::uint8_t { ok, malformed, too_many_fields, text_too_long };

  explicit FieldScanner(std::size_t fields_max) : fields_max_(fields_max) {}

  Result scan(std::string_view bytes, const google::protobuf::Descriptor& type, int depth = 0) {
    ByteReader in(bytes);
    while (in.remaining() > 0) {
      if (++fields_ > fields_max_ || depth > depth_max) {
        return Result::too_many_fields;
      }
      const std::uint64_t tag = in.varint();
      const Field* field = type.FindFieldByNumber(static_cast<int>(tag >> 3 & field_number_max));
      if ((tag & 7) != length_delimited_type) {
        skip_number(in, tag & 7);
      } else if (const Result result = scan_field(in.text(), field, depth); result != Result::ok) {
        return result;
      }
    }
    return in.ok() ? Result::ok : Result::malformed;
  }

 private:
  using Field = google::protobuf::FieldDescriptor;

  static constexpr int depth_max = 64;
  static constexpr std::uint64_t field_number_max = (1 << 29) - 1;
  // The wire types of protobuf, except for groups, which proto3 does not have.
  static constexpr std::uint64_t varint_type = 0;
  static constexpr std::uint64_t fixed64_type = 1;
  static constexpr std::uint64_t length_delimited_type = 2;
  static constexpr std::uint64_t fixed32_type = 5;

  static void skip_number(ByteReader& in, std::uint64_t wire_type) {
    if (wire_type == varint_type) {
      in.varint();
    } else if (wire_type == fixed64_type) {
      in.fixed64();
    } else if (wire_type == fixed32_type) {
      for (int i = 0; i < 4; ++i) {
        in.byte();
      }
    } else {
      in.fail();
    }
  }

  // `field` is null for an unknown field.
  Result scan_field(std::string_view content, const Field* field, int depth) {
    if (field == nullptr) {
      return Result::ok;
    }
    if (field->type() == Field::TYPE_MESSAGE) {
      return scan(content, *field->message_type(), depth + 1);
    }
    if (field->type() == Field::TYPE_STRING && content.size() > text_field_bytes_max) {
      return Result::text_too_long;
    }
    fields_ += field->is_packable() ? content.size() : 0;  // Each byte can be one element.
    return fields_ > fields_max_ ? Result::too_many_fields : Result::ok;
  }

  const std::size_t fields_max_;
  std::size_t fields_ = 0;
};

grpc::Status malformed_request_error() {
  return {grpc::StatusCode::invalid_argument,
          "grpc: cannot parse the request message for this method"};
}

}  // namespace

// A range read in a transaction has 15 fields. With a low -txn-ops-max, the default still applies
// here, so that the error names the limit on operations.
std::size_t request_fields_max(const Options& options) {
  return 16 * std::max(options.txn_ops_max, Options().txn_ops_max);
}

grpc::Status request_too_large_error() {
  return etcd_error(grpc::StatusCode::invalid_argument, "request is too large");
}

grpc::Status too_many_fields_error(const google::protobuf::Message& request) {
  return request.GetDescriptor() == etcdserverpb::TxnRequest::descriptor()
             ? etcd_error(grpc::StatusCode::invalid_argument, "too many operations in txn request")
             : request_too_large_error();
}

std::optional<grpc::Status> check_key_size(const Options& options,
                                           std::string_view key,
                                           std::string_view range_end) {
  const std::size_t limit = options.key_bytes_max + (range_end.empty() ? 0 : 1);
  return std::max(key.size(), range_end.size()) > limit ? std::optional(request_too_large_error())
                                                        : std::nullopt;
}

std::optional<grpc::Status> parse_request(std::string_view bytes,
                                          const Options& options,
                                          google::protobuf::Message& request) {
  constexpr std::size_t unscanned_bytes_max = 512;  // Most requests, which cannot be expensive.
  if (bytes.size() > request_bytes_max) {
    return request_too_large_error();
  }
  const bool is_small = bytes.size() <= unscanned_bytes_max;
  switch (is_small ? FieldScanner::Result::ok
                   : FieldScanner(request_fields_max(options)).scan(bytes, *request.GetDescriptor())) {
    case FieldScanner::Result::ok:
      break;
    case FieldScanner::Result::malformed:
      return malformed_request_error();
    case FieldScanner::Result::too_many_fields:
      return too_many_fields_error(request);
    case FieldScanner::Result::text_too_long:
      return request_too_large_error();
  }
  if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return malformed_request_error();
  }
  if (!is_small) {
    request.DiscardUnknownFields();
  }
  return std::nullopt;
}

}  // namespace graftd::etcd
