#include "store/sqlite.hpp"

#include "core/base/ensure.hpp"

#include <fmt/format.h>
#include <sqlite3.h>

#include <cerrno>
#include <string>
#include <sys/statvfs.h>
#include <system_error>
#include <unistd.h>

namespace graftd::store {

namespace {

constexpr const char* journal_size_limit = "67108864";
// The result code for a setting that does not take effect. SQLITE_ERROR would count as corruption.
constexpr int unsupported_setting = SQLITE_CANTOPEN;

int last_errno(sqlite3_file* file) {
  int error = 0;
  if (file != nullptr && file->pMethods != nullptr) {
    file->pMethods->xFileControl(file, SQLITE_FCNTL_LAST_ERRNO, &error);
  }
  return error;
}

// Returns the errno value behind the last SQLite error, or 0. sqlite3_system_errno() loses it after
// a failed COMMIT, but the file objects of the database and its WAL still have it.
int system_errno(sqlite3* handle) {
  int error = sqlite3_system_errno(handle);
  for (int opcode : {SQLITE_FCNTL_FILE_POINTER, SQLITE_FCNTL_JOURNAL_POINTER}) {
    sqlite3_file* file = nullptr;
    if (error == 0 && sqlite3_file_control(handle, "main", opcode, &file) == SQLITE_OK) {
      error = last_errno(file);
    }
  }
  // SQLite silently opens an unwritable file for reading, and then fails to lock it.
  if (error == EBADF && sqlite3_db_readonly(handle, "main") == 1 &&
      access(sqlite3_db_filename(handle, "main"), W_OK) != 0) {
    return errno;
  }
  return error;
}

bool is_os_error(int code) {
  const int primary = code & 0xff;
  return primary == SQLITE_IOERR || primary == SQLITE_FULL || primary == SQLITE_CANTOPEN;
}

// A statement reports a failed read as corruption, although the file may be intact.
bool has_failed_read(sqlite3* handle) {
  for (int opcode : {SQLITE_FCNTL_FILE_POINTER, SQLITE_FCNTL_JOURNAL_POINTER}) {
    sqlite3_file* file = nullptr;
    if (sqlite3_file_control(handle, "main", opcode, &file) == SQLITE_OK &&
        last_errno(file) == EIO) {
      return true;
    }
  }
  return false;
}

// If SQLite cannot create a journal, it tries to open it for reading, which overwrites errno.
bool lacks_inodes(sqlite3* handle) {
  const char* path = sqlite3_db_filename(handle, "main");
  struct statvfs info{};

  return path != nullptr && statvfs(path, &info) == 0 && info.f_files > 0 && info.f_favail == 0;
}

SqliteError make_error(sqlite3* handle, int code) {
  if (handle != nullptr && code == SQLITE_CORRUPT && has_failed_read(handle)) {
    code = SQLITE_IOERR_CORRUPTFS;
  }
  std::string message = fmt::format("{} (SQLite {}", sqlite3_errstr(code), code);
  if (handle != nullptr && sqlite3_extended_errcode(handle) == code) {
    const std::string detail = sqlite3_errmsg(handle);
    if (detail != sqlite3_errstr(code)) {
      message += ": " + detail;
    }
  }
  message += ")";
  int error = 0;
  if (handle != nullptr && is_os_error(code)) {
    error = code == SQLITE_CANTOPEN && lacks_inodes(handle) ? ENOSPC : system_errno(handle);
    message += error == 0 ? "" : ", " + std::generic_category().message(error);
  }
  return {code, message, error};
}

[[noreturn]] void throw_sqlite_error(sqlite3* handle, int code) { throw make_error(handle, code); }

// Records the size of the WAL after each commit. Installing this hook also disables SQLite's
// automatic checkpoints.
int on_wal_commit(void* pages, sqlite3*, const char*, int count) {
  *static_cast<int*>(pages) = count;
  return SQLITE_OK;
}

std::string_view to_string_view(const void* bytes, int size) {
  return {static_cast<const char*>(bytes), static_cast<std::size_t>(size)};
}

}  // namespace

bool SqliteError::is_busy() const { return (code_ & 0xff) == SQLITE_BUSY; }

bool SqliteError::is_corruption() const {
  const int primary = code_ & 0xff;
  return primary == SQLITE_CORRUPT || primary == SQLITE_NOTADB || primary == SQLITE_ERROR;
}

// SQLite reports EIO from a read with this code.
bool SqliteError::is_unreadable() const { return code_ == SQLITE_IOERR_CORRUPTFS; }

bool SqliteError::suggests_damage() const {
  const int primary = code_ & 0xff;
  return is_corruption() || is_unreadable() || primary == SQLITE_CONSTRAINT ||
         primary == SQLITE_READONLY || primary == SQLITE_TOOBIG;
}

// SQLite also reports SQLITE_READONLY_DBMOVED if its stat() of the database has merely failed.
bool SqliteError::is_no_space() const {
  const bool is_gone =
      code_ == SQLITE_READONLY_DBMOVED || (code_ == SQLITE_CANTOPEN && system_error_ == ENOENT);
  return is_gone || code_ == SQLITE_FULL ||
         ((code_ == SQLITE_IOERR_WRITE || code_ == SQLITE_CANTOPEN) &&
          (system_error_ == ENOSPC || system_error_ == EDQUOT));
}

void Database::Close::operator()(sqlite3* handle) const { sqlite3_close_v2(handle); }

Database::Database(const std::string& path, Journal journal, const char* vfs) {
  constexpr int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOFOLLOW | SQLITE_OPEN_NOMUTEX |
                        SQLITE_OPEN_EXRESCODE | SQLITE_OPEN_PRIVATECACHE;
  sqlite3* handle = nullptr;
  const int code = sqlite3_open_v2(path.c_str(), &handle, flags, vfs);
  handle_.reset(handle);
  if (code != SQLITE_OK) {
    throw_sqlite_error(handle, code);
  }
  set_option(SQLITE_DBCONFIG_DEFENSIVE, "defensive", /*is_enabled=*/true);
  set_option(SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, "no_ckpt_on_close", /*is_enabled=*/true);
  sqlite3_wal_hook(handle, on_wal_commit, wal_pages_.get());
  set_pragma("trusted_schema", "OFF", "0");
  // Debian's SQLite overwrites deleted data by default. Each page of an old value would be
  // written two more times, to the journal and to the database file.
  set_pragma("secure_delete", "OFF", "0");
  set_pragma("cell_size_check", "ON", "1");
  set_pragma("mmap_size", "0", "0");
  set_pragma("temp_store", "MEMORY", "2");
  const std::string page_size = std::to_string(page_bytes(journal));
  set_pragma("page_size", page_size.c_str(), page_size);
  set_pragma("locking_mode", "EXCLUSIVE", "exclusive");
  const char* journal_mode = journal == Journal::wal ? "wal" : "truncate";
  set_pragma("journal_mode", journal_mode, journal_mode);
  set_pragma("synchronous", "FULL", "2");
  // A large transaction enlarges the WAL. This limit shrinks the file again when the WAL restarts.
  set_pragma("journal_size_limit", journal_size_limit, journal_size_limit);
  begin_.emplace(*this, "BEGIN IMMEDIATE");
  commit_.emplace(*this, "COMMIT");
}

// https://www.sqlite.org/c3ref/c_dbconfig_defensive.html#sqlitedbconfigresetdatabase
void Database::clear() {
  query_integer("SELECT count(*) FROM sqlite_schema");  // Keeps the journal mode.
  set_option(SQLITE_DBCONFIG_RESET_DATABASE, "reset_database", /*is_enabled=*/true);
  execute("VACUUM");
  set_option(SQLITE_DBCONFIG_RESET_DATABASE, "reset_database", /*is_enabled=*/false);
}

void Database::set_option(int option, const char* name, bool is_enabled) {
  int actual = 0;
  const int code = sqlite3_db_config(handle(), option, is_enabled ? 1 : 0, &actual);
  if (code != SQLITE_OK || (actual != 0) != is_enabled) {
    throw SqliteError(unsupported_setting, std::string("SQLite does not support ") + name);
  }
}

void Database::set_pragma(const char* pragma, const char* value, std::string_view expected) {
  const std::string name = std::string("PRAGMA ") + pragma;
  for (Statement statement(*this, fmt::format("{}={}", name, value)); statement.step();) {
  }
  const std::string actual = query_text(name);
  if (actual != expected) {
    throw SqliteError(unsupported_setting,
                      fmt::format("{} is {} and cannot be set to {}",
                                  name,
                                  actual.empty() ? "unavailable" : actual,
                                  expected));
  }
}

void Database::execute(const std::string& sql) {
  const int code = sqlite3_exec(handle(), sql.c_str(), nullptr, nullptr, nullptr);
  if (code != SQLITE_OK) {
    throw_sqlite_error(handle(), code);
  }
}

std::string Database::query_text(const std::string& sql) {
  Statement statement(*this, sql);
  return statement.step() ? std::string(statement.text(0)) : std::string();
}

std::int64_t Database::query_integer(const std::string& sql) {
  Statement statement(*this, sql);
  return statement.step() ? static_cast<std::int64_t>(statement.integer(0)) : 0;
}

std::expected<void, std::string> Database::verify_pages() {
  const std::string result = query_text("PRAGMA quick_check(1)");
  if (result == "ok") {
    return {};
  }
  if (has_failed_read(handle())) {
    throw_sqlite_error(handle(), SQLITE_IOERR_CORRUPTFS);
  }
  return std::unexpected(result);
}

// Closing a second descriptor of the file would release SQLite's lock.
std::string Database::read_header() {
  std::string header(100, '\0');
  sqlite3_file* file = nullptr;
  sqlite3_file_control(handle(), "main", SQLITE_FCNTL_FILE_POINTER, &file);
  file->pMethods->xRead(file, header.data(), 100, 0);
  return header;
}

void Database::release_cache() { sqlite3_db_release_memory(handle()); }

void Database::checkpoint() { checkpoint_in_mode(SQLITE_CHECKPOINT_PASSIVE); }

void Database::checkpoint_and_truncate_wal() { checkpoint_in_mode(SQLITE_CHECKPOINT_TRUNCATE); }

void Database::checkpoint_in_mode(int mode) {
  const int code = sqlite3_wal_checkpoint_v2(handle(), "main", mode, nullptr, nullptr);
  if (code != SQLITE_OK) {
    throw_sqlite_error(handle(), code);
  }
  *wal_pages_ = 0;
}

void Statement::Finalize::operator()(sqlite3_stmt* handle) const { sqlite3_finalize(handle); }

Statement::Statement(Database& database, std::string_view sql) {
  sqlite3_stmt* handle = nullptr;
  const int code = sqlite3_prepare_v3(database.handle(),
                                      sql.data(),
                                      static_cast<int>(sql.size()),
                                      SQLITE_PREPARE_PERSISTENT,
                                      &handle,
                                      nullptr);
  if (code != SQLITE_OK) {
    throw_sqlite_error(database.handle(), code);
  }
  handle_.reset(handle);
}

void Statement::check(int code) const {
  if (code != SQLITE_OK) {
    throw_sqlite_error(sqlite3_db_handle(handle_.get()), code);
  }
}

bool Statement::step() {
  const int code = sqlite3_step(handle_.get());
  if (code == SQLITE_ROW) {
    return true;
  }
  if (code != SQLITE_DONE) {
    const SqliteError error = make_error(sqlite3_db_handle(handle_.get()), code);
    reset();  // Allows the statement to be executed again.
    throw SqliteError(error);
  }
  check(sqlite3_reset(handle_.get()));
  return false;
}

void Statement::run() { ensure(!step(), "a statement passed to run() returns no rows"); }

void Statement::reset() { sqlite3_reset(handle_.get()); }

std::uint64_t Statement::integer(int column) const {
  return static_cast<std::uint64_t>(sqlite3_column_int64(handle_.get(), column));
}

std::string_view Statement::text(int column) const {
  const void* bytes = sqlite3_column_text(handle_.get(), column);
  return to_string_view(bytes, sqlite3_column_bytes(handle_.get(), column));
}

std::string_view Statement::blob(int column) const {
  const void* bytes = sqlite3_column_blob(handle_.get(), column);
  return to_string_view(bytes, sqlite3_column_bytes(handle_.get(), column));
}

bool Statement::is_null(int column) const {
  return sqlite3_column_type(handle_.get(), column) == SQLITE_NULL;
}

void Statement::bind_one(int parameter, std::uint64_t value) {
  check(sqlite3_bind_int64(handle_.get(), parameter, static_cast<sqlite3_int64>(value)));
}

void Statement::bind_one(int parameter, std::string_view value) {
  // An empty view may have a null pointer, which SQLite would bind as NULL.
  const char* bytes = value.empty() ? "" : value.data();
  check(sqlite3_bind_text64(
      handle_.get(), parameter, bytes, value.size(), SQLITE_STATIC, SQLITE_UTF8));
}

void Statement::bind_one(int parameter, Blob value) {
  const char* bytes = value.bytes.empty() ? "" : value.bytes.data();
  check(sqlite3_bind_blob64(handle_.get(), parameter, bytes, value.bytes.size(), SQLITE_STATIC));
}

void Statement::bind_one(int parameter, const std::optional<std::string>& value) {
  if (value) {
    bind_one(parameter, std::string_view(*value));
  } else {
    check(sqlite3_bind_null(handle_.get(), parameter));
  }
}

Transaction::Transaction(Database& database) : database_(database) { database_.begin_->run(); }

Transaction::~Transaction() {
  if (open_) {
    sqlite3_exec(database_.handle(), "ROLLBACK", nullptr, nullptr, nullptr);
  }
}

void Transaction::commit() {
  database_.commit_->run();
  open_ = false;
}

}  // namespace graftd::store
