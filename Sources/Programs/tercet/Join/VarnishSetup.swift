import ClusterAuthority
import Foundation
import ProgramRunner
import Support
import SystemPackage

/// Connects the machine's Varnish service to Tercet, as deploy/varnish/README.md does by hand.
///
/// The site's own VCL and Varnish's other options stay as they are.
struct VarnishSetup {
  static let shippedDirectory = "/usr/share/tercet/varnish"
  static let mainFile = "/etc/varnish/tercet-main.vcl"
  static let unitFile = "/etc/systemd/system/varnish.service.d/tercet.conf"
  private static let secretFile = "/etc/varnish/secret"
  private static let parameters = ["ban_lurker_age=1", "ban_lurker_batch=100", "ban_cutoff=5000"]

  /// Varnish's new command line.
  private(set) var command: [String]
  private(set) var files: [(path: String, text: String, mode: mode_t)] = []

  /// - Parameters:
  ///   - running: the command line of the running `varnishd`.
  ///   - hasXkey: whether the module for purges by tag is installed.
  ///   - read: returns a file's text, or nil if it is missing.
  /// - Throws: `CommandFailure`.
  init(running: [String], hasXkey: Bool, read: (String) -> String?) throws {
    command = running
    guard values(of: "-f").count == 1, let site = values(of: "-f").first, site.hasPrefix("/"),
      !site.contains(where: { $0 == "\"" || $0.isNewline }), let rules = read(site)
    else { throw Self.failure("Varnish must run with one VCL file, named with -f by its absolute path") }
    guard !values(of: "-T").contains("none"), !values(of: "-S").contains("none") else {
      throw Self.failure("Varnish runs with -T none or -S none, but Tercet needs its CLI and a secret")
    }
    if !rules.contains(#/(?m)^\s*include\s+"([^"]*/)?tercet\.vcl"/#) { include(site, hasXkey: hasXkey) }
    // Without any -a, Varnish listens on port 80.
    if values(of: "-a").isEmpty { command += ["-a", ":80"] }
    if !values(of: "-a").contains(where: { $0.hasPrefix("tercet=") }) {
      command += ["-a", "tercet=127.0.0.1:6083"]
    }
    if values(of: "-T").isEmpty { command += ["-T", "127.0.0.1:6082"] }
    if values(of: "-S").isEmpty {
      command += ["-S", Self.secretFile]
      if read(Self.secretFile) == nil { files.append((Self.secretFile, randomSecret() + "\n", 0o600)) }
    }
    for parameter in Self.parameters {
      let name = parameter.prefix { $0 != "=" } + "="
      if !values(of: "-p").contains(where: { $0.hasPrefix(name) }) { command += ["-p", parameter] }
    }
    guard command != running else { return }
    let unit = """
      # Written by `tercet init` or `tercet join`. Change Varnish's options here.
      [Service]
      ExecStart=
      ExecStart=\(command.map(Self.quoted).joined(separator: " "))

      """
    files.append((Self.unitFile, unit, 0o644))
  }

  private mutating func include(_ site: String, hasXkey: Bool) {
    let shipped = ((hasXkey ? ["tercet-xkey.vcl"] : []) + ["tercet.vcl"]).map {
      "\(Self.shippedDirectory)/\($0)"
    }
    let includes = (shipped + [site]).map { "include \"\($0)\";\n" }.joined()
    let head =
      "# Written by `tercet init` or `tercet join`. The site's rules belong in the last file.\nvcl 4.1;\n"
    files.append((Self.mainFile, head + includes, 0o644))
    for place in command.indices.dropLast() where command[place] == "-f" {
      command[place + 1] = Self.mainFile
    }
  }

  private func values(of option: String) -> [String] {
    zip(command, command.dropFirst()).filter { $0.0 == option }.map(\.1)
  }

  /// One word of a unit's command line: systemd.service(5), "Command lines".
  private static func quoted(_ word: String) -> String {
    let text = [("\\", "\\\\"), ("\"", "\\\""), ("\n", "\\n"), ("%", "%%"), ("$", "$$")]
      .reduce(word) { $0.replacing($1.0, with: $1.1) }
    return word.wholeMatch(of: #/[\w\/:=,.+@-]+/#) == nil ? "\"\(text)\"" : text
  }

  static func failure(_ reason: String) -> CommandFailure {
    CommandFailure(
      .error,
      "nothing was changed: \(reason)\ncorrect that, or leave out --varnish and follow \(shippedDirectory)/README.md"
    )
  }
}

// MARK: On this machine

extension VarnishSetup {
  /// Checks all that can be checked without a change.
  ///
  /// - Throws: `CommandFailure`.
  static func onThisMachine() async throws -> VarnishSetup {
    guard FileManager.default.fileExists(atPath: shippedDirectory + "/tercet.vcl") else {
      throw CommandFailure(.error, "nothing was changed: --varnish needs the files of the package tercetd")
    }
    guard let running = await serviceCommand() else {
      throw failure(
        "varnish.service does not run (apt install varnish varnish-modules; systemctl start varnish)")
    }
    let setup = try VarnishSetup(running: running, hasXkey: hasXkey, read: read)
    do throws(Problem) { try await setup.compile() } catch { throw failure(error.text) }
    return setup
  }

  /// After a failure the files and the service are as they were.
  ///
  /// - Parameter restarts: false only writes the files.
  func apply(restarts: Bool) async throws(Problem) {
    guard !files.isEmpty else { return }
    let before = files.map { (path: $0.path, text: Self.read($0.path), mode: $0.mode) }
    var hasRestarted = false
    do throws(Problem) {
      for file in files { try Self.write(file.text, to: file.path, mode: file.mode) }
      try await Self.run("systemctl", ["daemon-reload"])
      hasRestarted = restarts
      if restarts { try await restart() }
    } catch {
      // The first error is the one to report. `systemctl status varnish` shows it if this fails too.
      for file in before {
        if let text = file.text {
          try? Self.write(text, to: file.path, mode: file.mode)
        } else {
          unlink(file.path)
        }
      }
      _ = try? await Self.run("systemctl", ["daemon-reload"])
      if hasRestarted {
        _ = try? await Self.run("systemctl", ["reset-failed", "varnish"])
        _ = try? await Self.run("systemctl", ["restart", "varnish"])
      }
      throw error
    }
  }

  private static func read(_ path: String) -> String? {
    FileManager.default.contents(atPath: path).map { String(decoding: $0, as: UTF8.self) }
  }

  struct Problem: Error {
    let text: String
  }

  private static var hasXkey: Bool {
    let architectures = (try? FileManager.default.contentsOfDirectory(atPath: "/usr/lib")) ?? []
    return (architectures + ["."]).contains {
      FileManager.default.fileExists(atPath: "/usr/lib/\($0)/varnish/vmods/libvmod_xkey.so")
    }
  }

  private static func serviceCommand() async -> [String]? {
    let pid = try? await run("systemctl", ["show", "--value", "--property", "MainPID", "varnish"])
    guard let pid = pid.flatMap({ Int($0.trimmingCharacters(in: .newlines)) }), pid > 0,
      let line = try? String(contentsOfFile: "/proc/\(pid)/cmdline", encoding: .utf8)
    else { return nil }
    return line.split(separator: "\0", omittingEmptySubsequences: false).dropLast().map(String.init)
  }

  /// From a draft beside the main file, where Varnish's user can read it.
  private func compile() async throws(Problem) {
    guard let main = files.first(where: { $0.path == Self.mainFile }) else { return }
    let draft = "\(main.path).\(getpid())"
    try Self.write(main.text, to: draft, mode: main.mode)
    defer { unlink(draft) }
    let options = values(of: "-p").flatMap { ["-p", $0] }
    do throws(Problem) { try await Self.run(command[0], ["-C", "-f", draft] + options) } catch {
      throw Problem(text: "the site's VCL does not compile together with Tercet's:\n\(error.text)")
    }
  }

  /// Debian's unit counts as started before Varnish has opened its ports.
  private func restart() async throws(Problem) {
    try await Self.run("systemctl", ["restart", "varnish"])
    let cli = ["-t", "2", "-T", values(of: "-T")[0], "-S", values(of: "-S")[0], "status"]
    let earliest = ContinuousClock.now + .seconds(3)
    let runs = try? await waitUntil(every: .milliseconds(200), within: .seconds(60)) {
      guard await Self.serviceCommand() == command else {
        // It has ended, or has another command line.
        if ContinuousClock.now > earliest { throw Problem(text: "") }
        return false
      }
      return (try? await Self.run("varnishadm", cli))?.contains("running") == true
    }
    guard runs == true else {
      throw Problem(
        text: "Varnish did not start with the options in \(Self.unitFile); see `journalctl -u varnish`, and "
          + "`systemctl cat varnish` for a later file that sets ExecStart")
    }
  }

  private static func write(_ text: String, to path: String, mode: mode_t) throws(Problem) {
    mkdir(FilePath(path).removingLastComponent().string, 0o755)
    do throws(AtomicFile.Failure) { try AtomicFile(path).write(Array(text.utf8), mode: mode) } catch {
      throw Problem(text: "cannot write \(path): \(error)")
    }
  }

  /// Returns the standard output.
  @discardableResult
  private static func run(_ program: String, _ arguments: [String]) async throws(Problem) -> String {
    let reason: String
    do {
      // `varnishd -C` prints the whole C program as diagnostics.
      let ending = try await Program([program] + arguments).run(outputLimit: 64 << 20, errorLimit: 64 << 20)
      if ending.code == 0 { return ending.text }
      reason = ending.errorLines.suffix(15).joined(separator: "\n")
    } catch {
      reason = "\(error)"
    }
    throw Problem(text: "`\(([program] + arguments).joined(separator: " "))` failed: \(reason)")
  }
}
