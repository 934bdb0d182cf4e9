#include "net/auth/audit_log.hpp"

namespace graftd::auth {
namespace {

// Does not split a UTF-8 sequence.
void truncate_field(std::string& text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) {
    return;
  }
  std::size_t size = bytes_max - 3;
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0U) == 0x80U) {
    --size;
  }
  text = text.substr(0, size) + "...";
}

}  // namespace

std::string without_port(const std::string& remote_address) {
  return remote_address.substr(0, remote_address.rfind(':'));
}

void AuditLog::write(AuditRecord record, Instant now) {
  const bool is_action = record.kind == AuditKind::allowed_action;
  truncate_field(record.user, field_bytes_max);
  truncate_field(record.action, is_action ? change_bytes_max : field_bytes_max);
  truncate_field(record.denial_reason, field_bytes_max);
  if (is_action || admit(record, now)) {
    sink_(record);
  }
}

bool AuditLog::admit(const AuditRecord& record, Instant now) {
  const std::lock_guard lock(mutex_);
  if (now - second_started_at_ >= std::chrono::seconds(1)) {
    second_started_at_ = now;
    written_by_kind_.clear();
    std::erase_if(shares_, [](const auto& entry) { return entry.second.aggregates.empty(); });
    for (auto& entry : shares_) {
      entry.second.written = 0;
    }
  }
  Share& share = shares_[{record.kind, record.user}];
  std::size_t& written_of_kind = written_by_kind_[record.kind];
  if (share.written <
      (written_of_kind < records_per_kind_max ? records_per_user_max : records_per_user_min)) {
    ++share.written;
    ++written_of_kind;
    return true;
  }
  std::string address = without_port(record.remote_address);
  if (share.aggregates.size() >= addresses_per_user_max && !share.aggregates.contains(address)) {
    address = "other addresses";
  }
  const auto [entry, is_new] = share.aggregates.try_emplace(address);
  const std::size_t count = is_new ? 1 : entry->second.count + 1;
  entry->second = record;
  entry->second.remote_address = std::move(address);
  entry->second.count = count;
  return false;
}

void AuditLog::flush() {
  std::vector<AuditRecord> records;
  {
    const std::lock_guard lock(mutex_);
    for (auto& share : shares_) {
      for (auto& aggregate : std::exchange(share.second.aggregates, {})) {
        records.push_back(std::move(aggregate.second));
      }
    }
  }
  for (const AuditRecord& record : records) {
    sink_(record);
  }
}

}  // namespace graftd::auth
