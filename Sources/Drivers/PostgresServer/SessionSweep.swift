package import Glibc

/// Ends the sessions of a fenced server, at each step of its guard until none is left.
///
/// A search of the machine's processes takes milliseconds, and the guards of all databases search at the same time. No
/// session can begin behind a proven fence. So after one search there, only the processes that it has found are watched.
package struct SessionSweep {
  /// The processes that are or may become sessions, and the fence's files when they were found.
  private var known: (processes: [pid_t], files: FileStates)?

  package init() {}

  /// The processes that the next call examines; nil if it has to search the machine.
  package var watched: [pid_t]? {
    guard let known, known.files.areCurrent else { return nil }
    return known.processes
  }

  /// Returns whether the server had no session, and no process that may become one.
  ///
  /// - Parameter files: those of a proven fence. Nil before the proof, when no search is final, because a session may have
  ///   been authenticating during the reload.
  package mutating func endSessions(of server: ServerProcess, in data: String, provenUnder files: FileStates?)
    -> Bool
  {
    if files == nil { known = nil }
    // A watched process may have ended, and its ID been reused.
    let candidates = watched?.filter { ServerProcess.belongs($0, to: data) } ?? ServerProcess.all(in: data)
    var remaining: [pid_t] = []
    for pid in candidates where pid != server.pid {
      let role = ProcessRole(title: ServerProcess.title(of: pid))
      if role == .client { kill(pid, SIGTERM) }
      if role != .other { remaining.append(pid) }
    }
    known = files.map { (remaining, $0) }
    return remaining.isEmpty
  }
}
