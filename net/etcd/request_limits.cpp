#include "net/etcd/request_limits.hpp"

#include "core/base/bytes.hpp"

#include <algorithm>
#include <cstdint>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>

namespace graftd::etcd {

namespace {

// Walks through a message in protobuf's binary format without allocating memory. It stops at the
// first limit that is exceeded.
class FieldScanner {
 public:
  enum class Result : std::uint8_t { ok, malformed, too_many_fields, text_too_long };

  explicit FieldScanner(const Options& options) : options_(options) {}

  Result scan(std::string_view bytes, const google::protobuf::Descriptor& type, int depth = 0) {
    ByteReader in(bytes);
    if (depth > 0 && &type == etcdserverpb::TxnRequest::descriptor()) {
      fields_max_ = nested_txn_fields_max(options_);
    }
    for (std::size_t direct_fields = 1; in.remaining() > 0; ++direct_fields) {
      ++fields_;
      if (fields_ > fields_max_ || direct_fields > direct_fields_max_ ||
          depth > message_depth_max) {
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

  std::size_t fields() const { return fields_; }

 private:
  using Field = google::protobuf::FieldDescriptor;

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

  const Options& options_;
  const std::size_t direct_fields_max_ = request_fields_max(options_);
  std::size_t fields_max_ = direct_fields_max_;
  std::size_t fields_ = 0;
};

grpc::Status malformed_request_error() {
  return {grpc::StatusCode::invalid_argument,
          "grpc: cannot parse the request message for this method"};
}

// Returns true for the requests that can carry long keys and that etcd serves without its log.
bool is_read(const google::protobuf::Message& request) {
  namespace pb = etcdserverpb;
  if (const auto* txn = dynamic_cast<const pb::TxnRequest*>(&request)) {
    return std::ranges::all_of(txn->success(), &pb::RequestOp::has_request_range) &&
           std::ranges::all_of(txn->failure(), &pb::RequestOp::has_request_range);
  }
  const google::protobuf::Descriptor* type = request.GetDescriptor();
  return type == pb::RangeRequest::descriptor() || type == pb::WatchRequest::descriptor();
}

// protobuf's default limit on the nesting depth is lower than etcd's, but parsing with it is
// faster.
bool parse_message(std::string_view bytes, google::protobuf::Message& request) {
  const auto size = static_cast<int>(bytes.size());
  if (request.ParseFromArray(bytes.data(), size)) {
    return true;
  }
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                            size);
  in.SetRecursionLimit(message_depth_max);
  return request.ParseFromCodedStream(&in) && in.ConsumedEntireMessage();
}

}  // namespace

// A comparison and an operation in each branch have at most 36 fields together.
std::size_t request_fields_max(const Options& options) {
  return static_cast<std::size_t>(std::max(16'000, 36 * options.txn_ops_max));
}

// A put with a lease has five fields, counting those that enclose it.
std::size_t nested_txn_fields_max(const Options& options) {
  return request_fields_max(options) + 5 * options.nested_ops_max;
}

grpc::Status request_too_large_error() {
  return etcd_error(grpc::StatusCode::invalid_argument, "request is too large");
}

grpc::Status too_many_fields_error(const google::protobuf::Message& request) {
  return request.GetDescriptor() == etcdserverpb::TxnRequest::descriptor()
             ? etcd_error(grpc::StatusCode::invalid_argument, "too many operations in txn request")
             : request_too_large_error();
}

std::expected<void, grpc::Status> validate_request_size(const google::protobuf::Message& request,
                                                        std::size_t bytes,
                                                        const Options& options) {
  const bool fits = bytes <= options.request_bytes_max ||
                    (bytes <= message_bytes_max(options.request_bytes_max) && is_read(request));
  if (!fits) {
    return std::unexpected(request_too_large_error());
  }
  return {};
}

grpc::Status out_of_memory_error(const net::ClientAccount& account) {
  return {grpc::StatusCode::resource_exhausted,
          "graftd: " + account.describe_refusal(net::Resource::memory)};
}

std::expected<void, grpc::Status> decode_request(std::string_view bytes,
                                                 const Options& options,
                                                 net::ClientAccount& account,
                                                 net::Charge& memory,
                                                 google::protobuf::Message& request) {
  FieldScanner scanner(options);
  switch (scanner.scan(bytes, *request.GetDescriptor())) {
    case FieldScanner::Result::ok:
      break;
    case FieldScanner::Result::malformed:
      return std::unexpected(malformed_request_error());
    case FieldScanner::Result::too_many_fields:
      return std::unexpected(too_many_fields_error(request));
    case FieldScanner::Result::text_too_long:
      return std::unexpected(request_too_large_error());
  }
  memory = account.try_charge_fields(scanner.fields());
  if (!memory) {
    return std::unexpected(out_of_memory_error(account));
  }
  if (!parse_message(bytes, request)) {
    return std::unexpected(malformed_request_error());
  }
  // Discarding visits the message by reflection, which is too slow for every small request.
  if (constexpr std::size_t kept_bytes_max = 512; bytes.size() > kept_bytes_max) {
    request.DiscardUnknownFields();
  }
  return validate_request_size(request, bytes.size(), options);
}

}  // namespace graftd::etcd
