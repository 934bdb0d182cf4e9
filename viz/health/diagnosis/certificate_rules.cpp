#include "viz/health/diagnosis/certificate_rules.hpp"

#include "core/time/duration.hpp"
#include "core/time/time_format.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace graftd::viz::diagnosis {
namespace {

// The words for one of the two certificates that a member depends on.
struct CertificateKind {
  const char* name;
  const char* file;
  const char* advice;
};

constexpr CertificateKind own_certificate{
    .name = "certificate",
    .file = "tls.crt",
    .advice =
        "Issue a new certificate with `graftd cert renew` or your own CA; the member's log names "
        "the file. The member reloads it without a restart."};

constexpr CertificateKind ca_certificate{
    .name = "CA certificate",
    .file = "ca.crt",
    .advice =
        "Rotate the CA with `graftd cert` or the tool that created it. Members reload their "
        "certificates without a restart."};

// Returns the end of a certificate's validity if its renewal is overdue at `now`.
std::optional<WallInstant> find_overdue_expiry(std::optional<std::int64_t> expires_us,
                                               std::optional<std::int64_t> overdue_us,
                                               WallInstant now) {
  if (!expires_us || !overdue_us || now < WallInstant(Duration(*overdue_us))) {
    return std::nullopt;
  }
  return WallInstant(Duration(*expires_us));
}

Finding make_expiry_finding(const std::string& member,
                            const CertificateKind& kind,
                            WallInstant expiry,
                            WallInstant now) {
  const bool has_expired = expiry <= now;
  const auto unix_time =
      std::chrono::floor<std::chrono::seconds>(std::max(expiry, WallInstant{}).time_since_epoch());
  const std::string date = format_rfc3339(unix_time.count());
  const std::string state =
      has_expired ? "expired at " + date : "expires in " + describe_duration(expiry - now);
  return {.cause = CauseCode::peer_certificate,
          .severity = has_expired ? Severity::critical : Severity::warning,
          .members = {member},
          .explanation = fmt::format("The {} of {} {}.", kind.name, member, state),
          .consequence =
              "With an expired certificate, all new TLS connections with peers and "
              "clients fail. Established connections continue.",
          .advice = kind.advice,
          .sample = fmt::format("{} notAfter={}", kind.file, date)};
}

}  // namespace

void check_certificate(Evaluation& evaluation, const MemberReport& report) {
  if (!report.cert_expires_us) {
    return;
  }
  const Duration report_age(evaluation.now_us() - report.observed_us);
  const WallInstant now = WallInstant(Duration(report.cluster_time_us())) + report_age;
  const auto own_expiry = find_overdue_expiry(report.cert_expires_us, report.cert_overdue_us, now);
  const auto ca_expiry = find_overdue_expiry(report.ca_expires_us, report.ca_overdue_us, now);
  if (ca_expiry && (!own_expiry || *ca_expiry <= *own_expiry)) {
    evaluation.add(make_expiry_finding(report.id, ca_certificate, *ca_expiry, now));
  } else if (own_expiry) {
    evaluation.add(make_expiry_finding(report.id, own_certificate, *own_expiry, now));
  }
}

}  // namespace graftd::viz::diagnosis
