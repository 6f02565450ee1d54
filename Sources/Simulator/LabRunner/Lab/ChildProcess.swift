import CLab
import Foundation

/// A program in a session of its own, so that Ctrl-C reaches only the runner.
final class ChildProcess {
  private let pid: pid_t
  private let output: CInt
  private let command: String

  /// - Parameter input: a descriptor; without one the input is empty.
  init(_ arguments: [String], environment: [String: String], input: CInt? = nil) throws(Finding) {
    command = arguments.joined(separator: " ")
    var ends: [CInt] = [0, 0]
    guard pipe(&ends) == 0 else {
      throw Finding(.lab, "no pipe for '\(command)': \(String(cString: strerror(errno)))")
    }
    defer { close(ends[1]) }
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    if let input {
      posix_spawn_file_actions_adddup2(&actions, input, 0)
    } else {
      posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
    }
    for stream: CInt in [1, 2] { posix_spawn_file_actions_adddup2(&actions, ends[1], stream) }
    // The lab's servers would keep the clients' sockets open.
    tercet_spawn_close_from(&actions, 3)
    var attributes = Self.newSession()
    defer { posix_spawnattr_destroy(&attributes) }
    let words = arguments.map { strdup($0) }
    let variables = environment.map { strdup("\($0.key)=\($0.value)") }
    defer { for text in words + variables { free(text) } }
    var pid: pid_t = 0
    let error = posix_spawn(&pid, arguments[0], &actions, &attributes, words + [nil], variables + [nil])
    guard error == 0 else {
      close(ends[0])
      throw Finding(.lab, "'\(command)' cannot be started: \(String(cString: strerror(error)))")
    }
    self.pid = pid
    output = ends[0]
  }

  private static func newSession() -> posix_spawnattr_t {
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    var signals = sigset_t()
    sigemptyset(&signals)
    posix_spawnattr_setsigmask(&attributes, &signals)
    sigfillset(&signals)
    posix_spawnattr_setsigdefault(&attributes, &signals)
    let setSession: CInt = 0x80  // POSIX_SPAWN_SETSID, a GNU extension.
    posix_spawnattr_setflags(&attributes, CShort(setSession | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF))
    return attributes
  }

  /// Whether `wait` would return at once.
  var hasEnded: Bool {
    var waiting = pollfd(fd: output, events: 0, revents: 0)
    return poll(&waiting, 1, 0) > 0
  }

  /// Returns its output. Call it once.
  ///
  /// - Throws: if it fails, or is killed because its time is up or `isCancelled` holds.
  @discardableResult
  func wait(seconds: Double = 120, isCancelled: () -> Bool = { false }) throws(Finding) -> String {
    let deadline = uptime + seconds
    var bytes: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 16_384)
    while true {
      if uptime > deadline || isCancelled() {
        kill(-pid, SIGKILL)
        break
      }
      var waiting = pollfd(fd: output, events: CShort(POLLIN), revents: 0)
      guard poll(&waiting, 1, 100) > 0 else { continue }
      let count = read(output, &buffer, buffer.count)
      guard count > 0 else { break }
      bytes += buffer[..<count]
    }
    close(output)
    var status: CInt = 0
    while waitpid(pid, &status, 0) < 0, errno == EINTR {}
    let text = String(decoding: bytes, as: UTF8.self)
    guard status == 0 else {
      let reason = uptime > deadline ? "did not end within \(Int(seconds)) s" : "failed"
      throw Finding(
        .lab, "'\(command)' \(reason): \(text.split(separator: "\n").suffix(8).joined(separator: "\n"))")
    }
    return text
  }
}
