import CSQLite
import Foundation

/// Changes a closed store's file as nobody should.
func edit(_ directory: String, _ sql: String) throws {
  var handle: OpaquePointer?
  defer { sqlite3_close(handle) }
  guard sqlite3_open(directory + "/raft.sqlite", &handle) == SQLITE_OK,
    sqlite3_exec(handle, sql, nil, nil, nil) == SQLITE_OK
  else { throw EditFailure(message: String(cString: sqlite3_errmsg(handle))) }
}

/// The first column of the first row, as a number.
func number(_ directory: String, _ sql: String) throws -> Int64? {
  var handle: OpaquePointer?
  var statement: OpaquePointer?
  defer {
    sqlite3_finalize(statement)
    sqlite3_close(handle)
  }
  guard sqlite3_open(directory + "/raft.sqlite", &handle) == SQLITE_OK,
    sqlite3_prepare_v2(handle, sql, -1, &statement, nil) == SQLITE_OK
  else { throw EditFailure(message: String(cString: sqlite3_errmsg(handle))) }
  return sqlite3_step(statement) == SQLITE_ROW ? sqlite3_column_int64(statement, 0) : nil
}

struct EditFailure: Error {
  var message: String
}
