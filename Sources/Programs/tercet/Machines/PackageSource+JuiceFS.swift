import Foundation

// Debian has no package of JuiceFS, so its makers' archive may lie beside Tercet's packages.

extension PackageSource {
  /// The newest release for a machine's architecture, as Debian names that; nil if the source has none.
  func juiceFSRelease(for architecture: String) -> (version: String, path: String)? {
    guard case .directory(let directory, _) = self else { return nil }
    let files = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    let releases = files.compactMap { file -> (version: String, path: String)? in
      guard let match = file.wholeMatch(of: #/juicefs-([0-9][0-9.]*)-linux-(\w+)\.tar\.gz/#),
        match.2 == architecture
      else { return nil }
      return (version: String(match.1), path: "\(directory)/\(file)")
    }
    return releases.max { Self.release($0.version, precedes: $1.version) }
  }

  /// Installs that release, unless the machine has the same or a later one, or a JuiceFS from another source.
  ///
  /// - Returns: the version, if it was installed.
  func installJuiceFS(on machine: MachineShell, _ survey: MachineSurvey) async throws -> String? {
    guard let release = juiceFSRelease(for: survey.facts["architecture"] ?? "?") else { return nil }
    let answer = try await machine.change(.needsJuicefs, "looking for JuiceFS", [release.version])
    guard Facts(answer)["needed"] != nil else { return nil }
    guard let archive = FileManager.default.contents(atPath: release.path) else {
      throw CommandFailure(.error, "\(release.path) cannot be read")
    }
    try await machine.change(.installJuicefs, "installing \(release.path)", input: Array(archive))
    return release.version
  }
}
