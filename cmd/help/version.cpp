#include "cmd/help/version.hpp"

#include <CLI/Version.hpp>
#include <boost/json.hpp>
#include <boost/version.hpp>
#include <fmt/format.h>
#include <openssl/crypto.h>
#include <spdlog/version.h>
#include <sqlite3.h>
#include <xxhash.h>
#include <zlib.h>

#include <crypt.h>
#include <dlfcn.h>
#include <google/protobuf/stubs/common.h>
#include <nghttp2/nghttp2.h>
#include <vector>
#include <yaml-cpp/node/parse.h>

#ifdef GRAFTD_JEMALLOC
#include <jemalloc/jemalloc.h>
#endif

namespace graftd::help {
namespace {

struct Library {
  const char* name;
  std::string version;
  const char* linkage = "static";
};

// Returns the address at which the executable or shared library that contains `function` is loaded.
template <class Function>
const void* load_address(Function* function) {
  Dl_info info{};
  return ::dladdr(reinterpret_cast<const void*>(function), &info) != 0 ? info.dli_fbase : nullptr;
}

template <class Function>
const char* linkage_of(Function* function) {
  return load_address(function) == load_address(&version_text) ? "static" : "dynamic";
}

// Formats a version number that is encoded as major * major_unit + minor * minor_unit + patch.
std::string decode_version(int number, int major_unit, int minor_unit) {
  return fmt::format(
      "{}.{}.{}", number / major_unit, number % major_unit / minor_unit, number % minor_unit);
}

// The first four libraries report their version at run time. For the others it is the version of
// the headers.
std::vector<Library> linked_libraries() {
  std::vector<Library> libraries = {
      {"OpenSSL", OpenSSL_version(OPENSSL_VERSION_STRING), linkage_of(&OpenSSL_version)},
      {"nghttp2", nghttp2_version(0)->version_str, linkage_of(&nghttp2_version)},
      {"SQLite", sqlite3_libversion(), linkage_of(&sqlite3_libversion)},
      {"zlib", zlibVersion(), linkage_of(&zlibVersion)},
      {"protobuf",
       decode_version(GOOGLE_PROTOBUF_VERSION, 1'000'000, 1'000),
       linkage_of(&google::protobuf::ShutdownProtobufLibrary)},
      {"yaml-cpp", GRAFTD_YAML_CPP_VERSION, linkage_of(&YAML::LoadFile)},
      {"Boost", decode_version(BOOST_VERSION, 100'000, 100), linkage_of(&boost::json::to_string)},
      {"CLI11", CLI11_VERSION},
      {"fmt", decode_version(FMT_VERSION, 10'000, 100), linkage_of(&fmt::report_system_error)},
      {"libxcrypt", XCRYPT_VERSION_STR, linkage_of(&crypt_rn)},
      {"spdlog", decode_version(SPDLOG_VERSION, 10'000, 100)},
      {"xxHash", decode_version(XXH_VERSION_NUMBER, 10'000, 100)}};
#ifdef GRAFTD_JEMALLOC
  libraries.push_back(
      {"jemalloc",
       fmt::format(
           "{}.{}.{}", JEMALLOC_VERSION_MAJOR, JEMALLOC_VERSION_MINOR, JEMALLOC_VERSION_BUGFIX)});
#endif
  return libraries;
}

}  // namespace

std::string version_text() {
  std::string text = fmt::format("graftd {}\n", GRAFTD_VERSION);
  for (const Library& library : linked_libraries()) {
    text += fmt::format("{} {} ({})\n", library.name, library.version, library.linkage);
  }
  return text;
}

std::string version_json() {
  boost::json::array libraries;
  for (const Library& library : linked_libraries()) {
    libraries.push_back(boost::json::object{
        {"name", library.name}, {"version", library.version}, {"linkage", library.linkage}});
  }
  return boost::json::serialize(
             boost::json::object{{"version", GRAFTD_VERSION}, {"libraries", libraries}}) +
         "\n";
}

}  // namespace graftd::help
