import CLab
import Foundation

/// One of the lab's zones. They stand for the scenario's three nodes, in their order.
package enum Zone: String, CaseIterable, Codable, Sendable {
  case a, b, c

  static let data: [Zone] = [.a, .b]

  var index: Int { self == .a ? 0 : self == .b ? 1 : 2 }
  var hasData: Bool { self != .c }
}

/// The addresses and files of a running lab.
struct LabLayout: Sendable {
  let directory: String
  let network: String
  /// Whether the lab has a host that stands for the internet. The managers probe it, and visitors come from it.
  let hasOutside: Bool

  /// The first three parts of all addresses.
  var subnet: String { network.split(separator: ".").count == 3 ? network : network + ".0" }
  func address(_ zone: Zone) -> String { "\(subnet).\(11 + zone.index)" }
  var outsideAddress: String { "\(subnet).100" }
  var ingressAddress: String { "\(subnet).80" }
  func path(_ zone: Zone, _ rest: String) -> String { "\(directory)/\(zone)/\(rest)" }
  /// Mounted into the example's containers.
  var shared: String { directory + "/shared" }
}

/// A lab of `deploy/lab` with a name of its own.
final class Lab {
  let layout: LabLayout
  let options: LabOptions
  private let environment: [String: String]
  private let script: String
  /// Takes the lab down when `lifeline` closes without a line, as when this process is killed.
  private let cleanupProcess: ChildProcess
  private let lifeline: CInt

  /// - Parameter settings: variables of `deploy/lab` that a new lab takes.
  init(_ options: LabOptions, settings: [String: String], hasOutside: Bool) throws(Finding) {
    let inherited = ProcessInfo.processInfo.environment
    let name = "tercet-sim-" + String(UInt32.random(in: 0x1000_0000 ... .max), radix: 16)
    let parent = inherited["TERCET_LAB"].map { URL(filePath: $0).deletingLastPathComponent() }
    let directory = (parent ?? URL(filePath: "/var/tmp")).appending(path: name).path
    self.options = options
    layout = LabLayout(
      directory: directory, network: inherited["TERCET_LAB_NET"] ?? "10.201", hasOutside: hasOutside)
    script = options.source + "/deploy/lab"
    let own = ["TERCET_LAB": directory, "TERCET_LAB_NAME": name, "TERCET_BIN": options.programs]
    environment = inherited.merging(settings) { $1 }.merging(own) { $1 }
    var ends: [CInt] = [0, 0]
    guard pipe(&ends) == 0 else { throw Finding(.lab, "no pipe: \(String(cString: strerror(errno)))") }
    defer { close(ends[0]) }
    lifeline = ends[1]
    // The second attempt removes anything that a still running command has started meanwhile. `down` needs
    // the marker, which an earlier one may have removed. It is written only into root's own directory.
    let program = """
      read -r _ && exit
      exec >/dev/null 2>&1
      for pause in 0 5; do
        sleep $pause
        mkdir "$TERCET_LAB"
        [ ! -L "$TERCET_LAB" ] && [ -O "$TERCET_LAB" ] && echo "$TERCET_LAB_NAME" >"$TERCET_LAB/.tercet-lab"
        "$0" down
      done
      """
    cleanupProcess = try ChildProcess(
      ["/bin/sh", "-c", program, script], environment: environment, input: ends[0])
  }

  func start(_ arguments: [String]) throws(Finding) -> ChildProcess {
    try ChildProcess([script] + arguments, environment: environment)
  }

  /// Not interrupted: `down` could miss a zone that is just starting.
  @discardableResult
  func run(_ arguments: String...) throws(Finding) -> String { try start(arguments).wait() }

  /// Runs the commands at the same time, and waits for all of them.
  func run(together commands: [[String]]) throws(Finding) {
    var children: [ChildProcess] = []
    var failure: Finding?
    for command in commands {
      do { children.append(try start(command)) } catch { failure = error }
    }
    for child in children {
      do { try child.wait() } catch { failure = error }
    }
    if let failure { throw failure }
  }

  /// Runs another program with this lab's variables.
  func run(program: [String], seconds: Double) throws(Finding) {
    try ChildProcess(program, environment: environment).wait(
      seconds: seconds, isCancelled: options.isInterrupted)
  }

  /// The id of the zone's first process, if it runs.
  func firstProcess(of zone: String) -> pid_t? {
    let text = try? String(contentsOfFile: "\(layout.directory)/\(zone).pid", encoding: .utf8)
    guard let pid = text.flatMap({ pid_t($0.trimmingCharacters(in: .newlines)) }) else { return nil }
    return access("/proc/\(pid)/ns/net", F_OK) == 0 ? pid : nil
  }

  /// Moves this thread to the lab's bridge, from where every zone is reachable whatever is cut between them.
  func enterNetwork() throws(Finding) {
    let namespace = firstProcess(of: "net").map { open("/proc/\($0)/ns/net", O_RDONLY | O_CLOEXEC) } ?? -1
    defer { close(namespace) }
    guard tercet_enter_network(namespace) == 0 else {
      throw Finding(.lab, "the lab's network cannot be entered: \(String(cString: strerror(errno)))")
    }
  }

  func remove() throws(Finding) {
    do {
      try start(["down"]).wait(seconds: 900)
    } catch {
      // The cleanup process tries again. It is not waited for, because it may hang too.
      close(lifeline)
      let variables = "TERCET_LAB=\(layout.directory) TERCET_LAB_NAME=\(environment["TERCET_LAB_NAME"] ?? "")"
      throw Finding(
        .lab,
        "\(error.text)\nIt is tried again in the background. If the lab stays, run: sudo \(variables) \(script) down"
      )
    }
    _ = write(lifeline, "\n", 1)
    close(lifeline)
    // It has nothing to report.
    _ = try? cleanupProcess.wait()
  }
}
