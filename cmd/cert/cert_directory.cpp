#include "cmd/cert/cert_directory.hpp"

#include "net/tls/certificates.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <stdexcept>
#include <sys/stat.h>
#include <system_error>
#include <unistd.h>

namespace graftd {
namespace {

namespace fs = std::filesystem;

constexpr int authority_days = 3650;

std::string text_of(const fs::path& file) {
  std::optional<std::string> text = read_small_file(file);
  if (!text) {
    throw std::runtime_error("cannot read " + file.string() +
                             "; use a directory created by `graftd cert new`");
  }
  return *std::move(text);
}

// A file keeps its owner: root may renew what a service has to read.
void replace(const fs::path& file, const std::string& text) {
  std::error_code error;
  fs::create_directories(file.parent_path(), error);
  std::string beside = file.string() + "." + std::string(6, 'X');
  const int out = error ? -1 : mkstemp(beside.data());

  struct stat old {};

  const bool is_done = out >= 0 && fchmod(out, file.extension() == ".key" ? 0600 : 0644) == 0 &&
                       (geteuid() != 0 || stat(file.c_str(), &old) != 0 ||
                        fchown(out, old.st_uid, old.st_gid) == 0) &&
                       write(out, text.data(), text.size()) == std::ssize(text) &&
                       fsync(out) == 0 && rename(beside.c_str(), file.c_str()) == 0;
  if (!is_done && !error) {
    error.assign(errno, std::generic_category());
  }
  if (out >= 0) {
    close(out);
    unlink(beside.c_str());
  }
  if (!is_done) {
    throw std::system_error(error, "cannot write " + file.string());
  }
}

}  // namespace

void CertificateFolders::add(const std::vector<Holder>& holders, int days) const {
  for (const Holder& holder : holders) {
    if (fs::exists(top_ / holder.name / "tls.crt")) {
      throw std::runtime_error(
          (top_ / holder.name).string() +
          " already has a certificate, so nothing was written; renew it with `graftd cert renew`, "
          "or delete that directory first to change its addresses");
    }
  }
  if (!fs::exists(top_ / "ca.crt") && !fs::exists(top_ / "ca.key")) {
    const Issued made = make_authority(authority_days);
    replace(top_ / "ca.key", made.key);
    replace(top_ / "ca.crt", made.certificate);
  }
  const Issued authority = authority_of("ca.key");
  const std::string trusted = text_of(top_ / "ca.crt");
  replace(top_ / folder_of_anybody / "ca.crt", trusted);
  for (const Holder& holder : holders) {
    replace(top_ / holder.name / "ca.crt", trusted);
    certify(holder.name, holder, authority, days);
  }
}

void CertificateFolders::renew(const std::vector<std::string>& wanted, int days) const {
  const Issued authority = authority_of("ca.key");
  std::vector<std::pair<std::string, Holder>> all;
  for (const std::string& name : wanted.empty() ? names() : wanted) {
    all.emplace_back(name, facts_of(name).holder);
  }
  for (const auto& [name, holder] : all) {
    certify(name, holder, authority, days);
  }
}

// It needs no ca.key: that may be what was lost.
void CertificateFolders::trust_next_authority() const {
  const std::string trusted = text_of(top_ / "ca.crt");
  if (fs::exists(top_ / "tls.crt")) {
    throw std::runtime_error(
        top_.string() +
        " is the directory of one node or client; use the top-level certificate directory");
  }
  const std::optional<std::string> begun = read_small_file(top_ / "next.key");
  if (begun && !certificate_of_key(trusted, *begun).empty()) {
    return spread(trusted);
  }
  const Issued next = make_authority(authority_days);
  replace(top_ / "next.key", next.key);
  spread(trusted + (trusted.ends_with('\n') ? "" : "\n") + next.certificate);
}

void CertificateFolders::switch_authority(int days) const {
  if (!fs::exists(top_ / "next.key")) {
    throw std::runtime_error("there is no new CA in " + top_.string() +
                             "; the steps are -authority trust, switch and retire, in this order");
  }
  const Issued next = authority_of("next.key");
  for (const std::string& name : names()) {
    certify(name, facts_of(name).holder, next, days);
  }
  fs::rename(top_ / "next.key", top_ / "ca.key");
}

void CertificateFolders::retire_other_authorities() const {
  if (fs::exists(top_ / "next.key")) {
    throw std::runtime_error("the old CA is still in use; run -authority switch first");
  }
  spread(authority_of("ca.key").certificate);
}

std::vector<CertificateFacts> CertificateFolders::list() const {
  std::vector<CertificateFacts> all = read_certificates(text_of(top_ / "ca.crt"), top_ / "ca.crt");
  for (const std::string& name :
       fs::exists(top_ / "tls.crt") ? std::vector<std::string>{"."} : names()) {
    all.push_back(facts_of(name));
  }
  return all;
}

std::vector<std::string> CertificateFolders::names() const {
  std::vector<std::string> found;
  for (const fs::directory_entry& entry : fs::directory_iterator(top_)) {
    if (entry.is_directory() && fs::exists(entry.path() / "tls.crt")) {
      found.push_back(entry.path().filename());
    }
  }
  std::ranges::sort(found);
  return found;
}

CertificateFacts CertificateFolders::facts_of(const std::string& name) const {
  const fs::path file = top_ / name / "tls.crt";
  return read_certificates(text_of(file), file).front();
}

Issued CertificateFolders::authority_of(const char* key_file) const {
  const std::string key = text_of(top_ / key_file);
  const std::string certificate = certificate_of_key(text_of(top_ / "ca.crt"), key);
  if (certificate.empty()) {
    throw std::runtime_error((top_ / key_file).string() +
                             " does not match any CA certificate in ca.crt");
  }
  return {.certificate = certificate, .key = key};
}

// Whoever may write a folder must not get more by a renewal than a certificate of its name.
void CertificateFolders::certify(const std::string& folder,
                                 const Holder& holder,
                                 const Issued& authority,
                                 int days) const {
  if (holder.name != folder || holder.kind == Holder::Kind::authority) {
    throw std::runtime_error((top_ / folder).string() +
                             " contains a certificate for a different name, " + holder.name +
                             "; move it elsewhere");
  }
  const Issued issued = issue(holder, authority, days);
  replace(top_ / folder / "tls.key", issued.key);
  replace(top_ / folder / "tls.crt", issued.certificate);
}

void CertificateFolders::spread(const std::string& authorities) const {
  replace(top_ / "ca.crt", authorities);
  replace(top_ / folder_of_anybody / "ca.crt", authorities);
  for (const std::string& name : names()) {
    replace(top_ / name / "ca.crt", authorities);
  }
}

}  // namespace graftd
