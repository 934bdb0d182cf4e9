#include "net/auth/audit_log.hpp"

#include <doctest/doctest.h>

// Tests the rate and size limits of the audit log.

using namespace graftd::auth;
using namespace graftd;

namespace {

struct AuditFixture {
  void write(AuditKind kind, const std::string& user, const std::string& address, int times = 1) {
    for (int n = 0; n < times; ++n) {
      audit_log.write({.kind = kind, .user = user, .remote_address = address + ":9"}, {});
    }
  }

  std::vector<AuditRecord> records;
  AuditLog audit_log{[this](const AuditRecord& record) { records.push_back(record); }};
};

}  // namespace

TEST_CASE_FIXTURE(AuditFixture, "noise hides neither other users nor other kinds of records") {
  for (const char* noisy : {"", "eve", "mallory"}) {
    write(AuditKind::denied_request, noisy, "a", 1000);
  }
  CHECK(records.size() == AuditLog::records_per_kind_max + AuditLog::records_per_user_min);
  records.clear();
  write(AuditKind::denied_request, "ann", "a");
  write(AuditKind::failed_login, "", "a");
  write(AuditKind::allowed_action, "eve", "a", 1000);
  CHECK(records.size() == 1002);
}

TEST_CASE_FIXTURE(AuditFixture, "a flush reports the remaining failed logins by user and address") {
  write(AuditKind::failed_login, "ann", "a", AuditLog::records_per_user_max + 7);
  write(AuditKind::failed_login, "ann", "b", 2);
  records.clear();
  audit_log.flush();
  audit_log.flush();
  REQUIRE(records.size() == 2);
  CHECK((records[0].user == "ann" && records[0].remote_address == "a" && records[0].count == 7));
  CHECK((records[1].user == "ann" && records[1].remote_address == "b" && records[1].count == 2));
}

TEST_CASE_FIXTURE(AuditFixture, "many addresses make a bounded number of records and all count") {
  for (int n = 0; n < 5000; ++n) {
    write(AuditKind::failed_login, "", std::to_string(n));
  }
  audit_log.flush();
  CHECK(records.size() == AuditLog::records_per_user_max + AuditLog::addresses_per_user_max + 1);
  std::size_t total = 0;
  for (const AuditRecord& record : records) {
    total += record.count;
  }
  CHECK(total == 5000);
}

TEST_CASE_FIXTURE(AuditFixture, "long fields of an audit record are truncated") {
  const std::string text(100'000, 'x');
  audit_log.write({AuditKind::denied_request, text, "a:9", text, text}, {});
  audit_log.write({AuditKind::allowed_action, "ann", "a:9", text}, {});
  for (const std::string& field : {records[0].user, records[0].action, records[0].denial_reason}) {
    CHECK(field.size() == AuditLog::field_bytes_max);
  }
  CHECK(records[1].action.size() == AuditLog::change_bytes_max);
}
