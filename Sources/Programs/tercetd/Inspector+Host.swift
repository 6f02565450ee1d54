import APIDocuments
import ProgramRunner
import Support

extension Inspector {
  /// A program looks at each path, because a lost NFS server would block one of the daemon's threads. A path that
  /// cannot be judged counts as present.
  static func missingPaths(among paths: [String]) async -> [String] {
    let missing = try? await withDeadline(.seconds(4)) {
      var missing: [String] = []
      for path in paths where try await Program(["test", "!", "-e", path]).run().code == 0 {
        missing.append(path)
      }
      return missing
    }
    return missing ?? []
  }

  /// The version of JuiceFS; none if JuiceFS is not installed.
  static func juiceFSVersion() async -> [ProgramVersion] {
    guard let path = Program.find("juicefs") else { return [] }
    do {
      let ending = try await withDeadline(.seconds(1)) {
        try await Program([path, "--no-agent", "version"]).run()
      }
      return [ProgramVersion(.juicefs, text: String(decoding: ending.output, as: UTF8.self))]
    } catch {
      return [ProgramVersion(.juicefs, error: "\(error)")]
    }
  }

  /// The machine's unattended upgrades, or nil if the machine makes none.
  static func unattendedUpgrades() async -> NodeInspection.UnattendedUpgrades? {
    guard Program.find("unattended-upgrade", fallback: "/usr/bin") != nil,
      let dump = try? await Program(["apt-config", "dump"]).run(outputLimit: 1 << 20)
    else { return nil }
    return NodeInspection.UnattendedUpgrades(aptConfiguration: String(decoding: dump.output, as: UTF8.self))
  }
}
