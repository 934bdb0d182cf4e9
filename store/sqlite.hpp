#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

// RAII wrappers for the SQLite C API. Their functions throw SqliteError on failure.

struct sqlite3;
struct sqlite3_stmt;

namespace graftd::store {

// Thrown when a SQLite call fails. what() combines SQLite's message with the operating system's,
// for example "disk I/O error (SQLite 778), No space left on device".
class SqliteError : public std::runtime_error {
 public:
  // `code` is SQLite's extended result code, and `system_error` the underlying errno value or 0.
  SqliteError(int code, const std::string& message, int system_error = 0)
      : std::runtime_error(message), code_(code), system_error_(system_error) {}

  // Returns SQLite's extended result code, such as SQLITE_IOERR_WRITE.
  int code() const { return code_; }

  // Returns true if another connection or process has locked the database (SQLITE_BUSY).
  bool is_busy() const;
  // Returns true if the contents of the file caused the error, and not the disk or the operating
  // system. This includes the generic SQLITE_ERROR, which a missing table produces.
  bool is_corruption() const;
  // Returns true if the disk could not deliver a part of the file.
  bool is_unreadable() const;
  // Like is_corruption(), and also true for what damage causes in a database that was opened
  // successfully: a failed read, a violated constraint, or a file that seems to be read-only.
  bool suggests_damage() const;
  // Returns true if a write failed because the file system or the quota is full, or because its
  // file is gone. Such a write fails before the fsync and its transaction is rolled back, so it is
  // safe to retry.
  bool is_no_space() const;

 private:
  int code_;
  int system_error_;
};

// Marks bytes that Statement::bind() should bind as a BLOB. A plain string_view binds as TEXT.
struct Blob {
  std::string_view bytes;
};

// How a database makes its transactions atomic.
enum class Journal : std::uint8_t {
  // A commit takes one fsync. Its pages are written a second time by the next checkpoint.
  wal,
  // A commit takes four fsyncs. Pages that were free before it are written only once.
  rollback,
};

// Returns the page size of graftd's databases with that journal. Larger pages need fewer system
// calls, but make each commit write more.
constexpr std::size_t page_bytes(Journal journal) { return journal == Journal::wal ? 4096 : 16384; }

class Database;

// A reusable prepared SQL statement. Call bind(), then step() or run(). Strings and blobs are bound
// without being copied, so they must stay valid until the execution has finished. Methods throw
// SqliteError on failure.
class Statement {
 public:
  // Compiles `sql`, which must be a single statement. `database` must outlive this object.
  Statement(Database& database, std::string_view sql);

  // Binds `values` to the statement's parameters in order and returns *this. A uint64_t binds as
  // INTEGER, a string_view as TEXT, a Blob as BLOB, and an optional string as TEXT or NULL.
  template <class... Values>
  Statement& bind(const Values&... values) {
    return bind_row(0, values...);
  }

  // Binds `values` to the parameters of one row of a multi-row INSERT and returns *this. `row`
  // counts from 0, and every row must have as many parameters as there are `values`.
  template <class... Values>
  Statement& bind_row(std::size_t row, const Values&... values) {
    auto parameter = static_cast<int>(row * sizeof...(values));
    (bind_one(++parameter, values), ...);
    return *this;
  }

  // Advances to the next result row and returns true if there is one. Otherwise returns false and
  // resets the statement, so that it can be executed again.
  bool step();
  // Executes the statement to completion and resets it. Requires: the statement returns no rows.
  void run();
  // Abandons the remaining result rows, so that the statement can be executed again.
  void reset();

  // Returns `column` (counted from 0) of the current row as an unsigned integer; 0 for NULL.
  std::uint64_t integer(int column) const;
  // Returns `column` (counted from 0) of the current row as text; empty for NULL. The view is valid
  // until the next step() or reset().
  std::string_view text(int column) const;
  // Returns `column` (counted from 0) of the current row as bytes; empty for NULL. The view is
  // valid until the next step() or reset().
  std::string_view blob(int column) const;
  // Returns true if `column` (counted from 0) of the current row is NULL.
  bool is_null(int column) const;

 private:
  struct Finalize {
    void operator()(sqlite3_stmt* handle) const;
  };

  // SQLite has only signed integers, so `value` is stored as the int64 with the same bits.
  void bind_one(int parameter, std::uint64_t value);
  void bind_one(int parameter, std::string_view value);
  void bind_one(int parameter, Blob value);
  void bind_one(int parameter, const std::optional<std::string>& value);
  void check(int code) const;

  std::unique_ptr<sqlite3_stmt, Finalize> handle_;
};

// An exclusive connection to a SQLite database. Every commit is fsynced and survives a power
// failure. There are no automatic checkpoints, not even on close; the owner calls checkpoint().
//
// Opening an existing database, reading it and closing it change no file, except that SQLite rolls
// back an interrupted transaction of Journal::rollback. Methods throw SqliteError on failure. Only
// one thread at a time may use the connection.
class Database {
 public:
  // Opens the file at `path`, which must exist even for a new database, so that the caller
  // controls its permissions. `path` must not contain symbolic links. `vfs` is the name of a
  // registered SQLite VFS, or null for the default. Throws SqliteError, also if a setting does not
  // take effect.
  Database(const std::string& path, Journal journal, const char* vfs = nullptr);

  // Deletes all tables in constant time. The next checkpoint copies none of their pages. After an
  // error, the connection must be closed.
  void clear();

  // Executes one or more SQL statements without parameters and discards any result rows.
  void execute(const std::string& sql);
  // Runs the query `sql` and returns the first column of its first row as text, or an empty string
  // if there is no row.
  std::string query_text(const std::string& sql);
  // Runs the query `sql` and returns the first column of its first row as an integer, or 0 if there
  // is no row.
  std::int64_t query_integer(const std::string& sql);

  // Returns the number of pages in the WAL as of this connection's last commit. Returns 0 before
  // the first commit and after a checkpoint.
  int wal_pages() const { return *wal_pages_; }

  // Copies the WAL into the database file and fsyncs it; the next commit overwrites the WAL from
  // its beginning. SQLite's automatic checkpoints are disabled, because they ignore a failed fsync
  // and retry.
  void checkpoint();
  // Copies the WAL into the database file, fsyncs it, and truncates the WAL to zero bytes.
  void checkpoint_and_truncate_wal();

  // Checks the structure of all pages with PRAGMA quick_check. The error describes the first
  // problem. It does not detect altered row contents.
  std::expected<void, std::string> verify_pages();

  // Returns the first 100 bytes of the database file, or zeros where they cannot be read.
  std::string read_header();
  // Empties SQLite's cache, whose pages have no checksums, so that reads go to the file.
  void release_cache();

  // Returns the underlying SQLite connection, which this object continues to own.
  sqlite3* handle() const { return handle_.get(); }

 private:
  friend class Transaction;

  struct Close {
    void operator()(sqlite3* handle) const;
  };

  void set_option(int option, const char* name, bool is_enabled);
  // Sets a pragma and throws SqliteError unless reading it back yields `expected`.
  void set_pragma(const char* pragma, const char* value, std::string_view expected);
  void checkpoint_in_mode(int mode);

  // On the heap so that the pointer that SQLite's WAL hook holds survives a move.
  std::unique_ptr<int> wal_pages_ = std::make_unique<int>(0);
  std::unique_ptr<sqlite3, Close> handle_;
  // Prepared as soon as the connection is open.
  std::optional<Statement> begin_;
  std::optional<Statement> commit_;
};

// A scoped SQLite write transaction. The destructor rolls it back unless commit() has succeeded.
class Transaction {
 public:
  // Begins the transaction. `database` must outlive this object and have no open transaction.
  explicit Transaction(Database& database);
  // Rolls the transaction back unless commit() has succeeded. Ignores errors.
  ~Transaction();
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  // Commits the transaction; durable on return. Throws SqliteError on failure.
  void commit();

 private:
  Database& database_;
  bool open_ = true;
};

}  // namespace graftd::store
