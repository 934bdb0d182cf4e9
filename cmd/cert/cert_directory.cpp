#include "cmd/cert/cert_directory.hpp"

#include "net/tls/certificates.hpp"
#include "store/files/private_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <stdexcept>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace graftd::cert {
namespace {

namespace fs = std::filesystem;

constexpr int ca_validity_days = 3650;
constexpr const char* records_directory = ".issued";

std::string read_file(const fs::path& file) {
  // Opening a named pipe would block.
  std::error_code ignored;
  std::optional<std::string> text =
      fs::is_other(file, ignored) ? std::nullopt : tls::read_small_file(file);
  if (!text) {
    throw std::runtime_error(
        fmt::format("cannot read {}; use a directory created by `graftd cert new`", file.string()));
  }
  return *std::move(text);
}

// Atomically replaces `file` with `text`. When run as root, keeps the file's owner, because root
// may renew files that a service has to read.
void replace_file(const fs::path& file, const std::string& text) {
  std::error_code error;
  fs::create_directories(file.parent_path(), error);
  if (error) {
    throw std::system_error(error, "cannot write " + file.string());
  }
  store::PrivateFileWriter writer(file);
  writer.set_mode(file.extension() == ".key" ? 0600 : 0644);
  struct stat old{};

  if (::geteuid() == 0 && ::lstat(file.c_str(), &old) == 0) {
    writer.set_owner(old.st_uid, old.st_gid);
  }
  writer.write(text);
  writer.commit();
}

}  // namespace

void CertificateDirectory::add(const std::vector<tls::Subject>& subjects, int days) const {
  for (const tls::Subject& subject : subjects) {
    if (fs::exists(root_ / subject.name / "tls.crt")) {
      throw std::runtime_error(
          (root_ / subject.name).string() +
          " already has a certificate, so nothing was written; renew it with `graftd cert renew`, "
          "or delete that directory first to change its addresses");
    }
  }
  if (!fs::exists(root_ / "ca.crt") && !fs::exists(root_ / "ca.key")) {
    const tls::KeyPair new_ca = tls::create_ca(ca_validity_days);
    replace_file(root_ / "ca.key", new_ca.key);
    replace_file(root_ / "ca.crt", new_ca.certificate);
  }
  const tls::KeyPair ca = load_ca("ca.key");
  const std::string ca_bundle = read_file(root_ / "ca.crt");
  replace_file(root_ / token_client_directory / "ca.crt", ca_bundle);
  for (const tls::Subject& subject : subjects) {
    replace_file(root_ / subject.name / "ca.crt", ca_bundle);
    replace_file(root_ / records_directory / subject.name, issue(subject, ca, days));
  }
}

void CertificateDirectory::renew(const std::vector<std::string>& names, int days) const {
  const tls::KeyPair ca = load_ca("ca.key");
  for (const tls::Subject& subject : verified_subjects(names.empty() ? subject_names() : names)) {
    issue(subject, ca, days);
  }
}

// This step does not read ca.key, because a lost key is one reason to rotate the CA.
void CertificateDirectory::trust_next_ca() const {
  const std::string ca_bundle = read_file(root_ / "ca.crt");
  if (fs::exists(root_ / "tls.crt")) {
    throw std::runtime_error(
        root_.string() +
        " is the directory of one node or client; use the top-level certificate directory");
  }
  const std::optional<std::string> next_key = tls::read_small_file(root_ / "next.key");
  if (next_key && !tls::find_certificate_for_key(ca_bundle, *next_key).empty()) {
    return distribute_ca_bundle(ca_bundle);
  }
  const tls::KeyPair next_ca = tls::create_ca(ca_validity_days);
  replace_file(root_ / "next.key", next_ca.key);
  distribute_ca_bundle(ca_bundle + (ca_bundle.ends_with('\n') ? "" : "\n") + next_ca.certificate);
}

void CertificateDirectory::switch_ca(int days) const {
  if (!fs::exists(root_ / "next.key")) {
    throw std::runtime_error(
        fmt::format("there is no new CA in {}; the steps are -authority trust, switch and retire, "
                    "in this order",
                    root_.string()));
  }
  const tls::KeyPair next_ca = load_ca("next.key");
  for (const tls::Subject& subject : verified_subjects(subject_names())) {
    issue(subject, next_ca, days);
  }
  fs::rename(root_ / "next.key", root_ / "ca.key");
}

void CertificateDirectory::retire_old_cas() const {
  if (fs::exists(root_ / "next.key")) {
    throw std::runtime_error("the old CA is still in use; run -authority switch first");
  }
  distribute_ca_bundle(load_ca("ca.key").certificate);
}

std::vector<tls::CertificateInfo> CertificateDirectory::list() const {
  std::vector<tls::CertificateInfo> certificates =
      tls::parse_certificates(read_file(root_ / "ca.crt"), root_ / "ca.crt");
  for (const std::string& name :
       fs::exists(root_ / "tls.crt") ? std::vector<std::string>{"."} : subject_names()) {
    certificates.push_back(load_certificate(name));
  }
  return certificates;
}

std::vector<std::string> CertificateDirectory::subject_names() const {
  std::vector<std::string> names;
  for (const fs::directory_entry& entry : fs::directory_iterator(root_)) {
    if (entry.is_directory() && fs::exists(entry.path() / "tls.crt")) {
      names.push_back(entry.path().filename());
    }
  }
  std::ranges::sort(names);
  return names;
}

tls::CertificateInfo CertificateDirectory::load_certificate(const std::string& name) const {
  const fs::path file = root_ / name / "tls.crt";
  return tls::parse_certificates(read_file(file), file).front();
}

tls::KeyPair CertificateDirectory::load_ca(const char* key_file) const {
  const std::string key = read_file(root_ / key_file);
  const std::string certificate = tls::find_certificate_for_key(read_file(root_ / "ca.crt"), key);
  if (certificate.empty()) {
    throw std::runtime_error((root_ / key_file).string() +
                             " does not match any CA certificate in ca.crt");
  }
  return {.certificate = certificate, .key = key};
}

// Returns the CAs whose certificates may be renewed: the one that signs and, during a rotation, the
// next one. An old CA that is still in ca.crt does not count, because its key may have leaked. If
// ca.key is lost, the signer is unknown and all of ca.crt counts.
std::string CertificateDirectory::renewable_cas() const {
  std::string ca_bundle = read_file(root_ / "ca.crt");
  std::string cas;
  try {
    cas = load_ca("ca.key").certificate;
  } catch (const std::runtime_error&) {
    return ca_bundle;
  }
  const std::optional<std::string> next_key = tls::read_small_file(root_ / "next.key");
  return next_key ? cas + tls::find_certificate_for_key(ca_bundle, *next_key) : cas;
}

// A renewal copies the subject from tls.crt, which the owner of the subdirectory can replace with a
// forgery, with another subject's public certificate, or with an earlier certificate for the same
// name.
std::vector<tls::Subject> CertificateDirectory::verified_subjects(
    const std::vector<std::string>& names) const {
  const std::string cas = renewable_cas();
  std::vector<tls::Subject> subjects;
  for (const std::string& name : names) {
    const fs::path file = root_ / name / "tls.crt";
    const auto require = [&](bool ok, const char* problem) {
      if (!ok) {
        throw std::runtime_error(
            fmt::format("{} {}, so nothing was renewed; find out who changed it, then delete its "
                        "directory and create it again with `graftd cert new`",
                        file.string(),
                        problem));
      }
    };
    require(!fs::is_symlink(file), "is a symbolic link");
    const std::string certificate = read_file(file);
    tls::Subject subject = tls::parse_certificates(certificate, file).front().subject;
    require(tls::is_signed_by(certificate, cas), "was not issued by this directory's CA");
    require(subject.name == name && subject.kind != tls::Subject::Kind::ca,
            "is a certificate for a different name");
    const fs::path record_file = root_ / records_directory / name;
    if (const std::optional<std::string> record = tls::read_small_file(record_file)) {
      const tls::Subject recorded = tls::parse_certificates(*record, record_file).front().subject;
      require(subject.kind == recorded.kind && subject.hosts == recorded.hosts,
              "has another kind or other hosts than `graftd cert new` last gave this name");
    }
    subjects.push_back(std::move(subject));
  }
  return subjects;
}

// Writes a new key and certificate to the subject's subdirectory. Returns the certificate.
std::string CertificateDirectory::issue(const tls::Subject& subject,
                                        const tls::KeyPair& ca,
                                        int days) const {
  const tls::KeyPair issued = tls::issue_certificate(subject, ca, days);
  replace_file(root_ / subject.name / "tls.key", issued.key);
  replace_file(root_ / subject.name / "tls.crt", issued.certificate);
  return issued.certificate;
}

void CertificateDirectory::distribute_ca_bundle(const std::string& ca_bundle) const {
  replace_file(root_ / "ca.crt", ca_bundle);
  replace_file(root_ / token_client_directory / "ca.crt", ca_bundle);
  for (const std::string& name : subject_names()) {
    replace_file(root_ / name / "ca.crt", ca_bundle);
  }
}

}  // namespace graftd::cert
