import TestTraits
import Testing

@Suite("Signals that stop the daemon", .timeLimit(.minutes(2)), .timed(.servers))
struct StopSignalTests {
  @Test("a signal during the start stops it cleanly, so that the manager's queued writes are stored")
  func duringStart() async throws {
    let daemon = try await ManagerDirectory.with(ManagerDirectory.standalone().text) { directory in
      try await DaemonProgram.bash(
        """
        cd \(directory.path); mkfifo pipe
        "$1" -c \(directory.configuration) 2>pipe & daemon=$!
        while read -r line; do
          [[ $line == *message=starting* ]] && kill -TERM $daemon
          echo "$line"
        done <pipe
        wait $daemon
        """)
    }
    #expect(daemon.code == 0 && daemon.output.contains("message=stopped\n"), "\(daemon.output)")
  }
}
