import Foundation

/// Runs this program as a child process.
enum Child {
  enum Verdict {
    case found
    case crashed
    case notFound
    case outOfTime
  }

  static func run(_ arguments: [String]) -> (verdict: Verdict, text: String) {
    let process = Process()
    process.executableURL = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
    process.arguments = arguments
    let pipe = Pipe()
    process.standardOutput = pipe
    do {
      try process.run()
    } catch {
      return (.outOfTime, "cannot be started: \(error.localizedDescription)")
    }
    let output = pipe.fileHandleForReading.readDataToEndOfFile()
    process.waitUntilExit()
    let text = String(decoding: output, as: UTF8.self)
    if process.terminationReason == .exit {
      return (process.terminationStatus == 0 ? .found : .notFound, text)
    }
    return process.terminationStatus == SIGXCPU
      ? (.outOfTime, text + "the CPU time limit was reached")
      : (.crashed, text + "a crash, signal \(process.terminationStatus)")
  }

  /// Limits this process's CPU time, which does not depend on the machine's load.
  static func endSelf(after seconds: Int) {
    var limit = rlimit(rlim_cur: rlim_t(seconds), rlim_max: rlim_t(seconds + 5))
    setrlimit(__rlimit_resource_t(RLIMIT_CPU.rawValue), &limit)
  }
}
