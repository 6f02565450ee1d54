import ArgumentParser
import Foundation

/// Where Tercet's two packages come from.
enum PackageSource {
  /// The output of `deploy/package`.
  case directory(String, versionsByArchitecture: [String: String])
  /// The output of `deploy/package` on a web server. The key is nil if it is not signed.
  case repository(url: String, key: [UInt8]?)
  /// The packages that are installed on a machine.
  case installed(on: MachineShell, version: String, architecture: String)

  private static let names = ["tercet", "tercetd"]

  /// The source of the installed package, or nil if the machine has no package `tercetd`.
  static func installed(on shell: MachineShell) async -> PackageSource? {
    let output = try? await shell.run(.version, "reading the version", asRoot: false)
    let facts = Facts(output ?? [])
    return facts["version"].map {
      .installed(on: shell, version: $0, architecture: facts["architecture"] ?? "?")
    }
  }

  /// - Throws: `CommandFailure` unless it has one version of both packages for each of its architectures.
  static func directory(at path: String) throws -> PackageSource {
    let files = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
    let builds = files.compactMap { $0.wholeMatch(of: #/tercetd_([^_]+)_([^_]+)\.deb/#) }
    let versions = Dictionary(builds.map { (String($0.2), String($0.1)) }) { first, _ in first }
    guard !builds.isEmpty, builds.count == versions.count,
      versions.allSatisfy({ files.contains("tercet_\($0.value)_\($0.key).deb") })
    else {
      throw CommandFailure(
        .error,
        "\(path) must hold one tercet_*.deb and one tercetd_*.deb for each architecture, as from `deploy/package --output \(path)`"
      )
    }
    return .directory(path, versionsByArchitecture: versions)
  }

  /// The installed version; nil for the other sources, which may have several.
  var installedVersion: String? {
    if case .installed(_, let version, _) = self { version } else { nil }
  }

  /// A package's version without its build, as programs report it.
  static func release(of version: String) -> String { String(version.prefix { $0 != "+" }) }

  /// Compares two releases, such as 0.6.0 and 0.10.0, number by number.
  static func release(_ first: String, precedes second: String) -> Bool {
    func numbers(_ release: String) -> [Int] { release.split(separator: ".").compactMap { Int($0) } }
    return numbers(first).lexicographicallyPrecedes(numbers(second))
  }

  /// The versions that a machine can get, the newest first. A signed repository becomes one of its sources.
  func versions(for machine: MachineShell, _ survey: MachineSurvey) async throws -> [String] {
    func pick(from versions: [String: String], of packages: String) throws -> [String] {
      let own = survey.facts["architecture"] ?? "?"
      if let version = versions[own] { return [version] }
      throw CommandFailure(
        .error,
        "\(machine.name) is \(own), and \(packages) are for \(versions.keys.sorted().joined(separator: ", ")); run "
          + "deploy/package on a machine of its kind, and name a directory with its packages in --packages")
    }
    switch self {
    case .installed(let shell, let version, let architecture):
      return try pick(from: [architecture: version], of: "the packages on \(shell.name)")
    case .directory(let path, let versions):
      return try pick(from: versions, of: "the packages in \(path)")
    case .repository(let url, let key):
      let format = key.map { $0.starts(with: "-----BEGIN".utf8) ? "asc" : "gpg" } ?? ""
      let output = try await machine.change(
        .addRepository, "reading \(url)", [url, format], input: key ?? [])
      let versions = Facts(output).all("version")
      guard !versions.isEmpty else {
        throw CommandFailure(
          .error,
          "\(url) has no package tercetd for \(machine.name), which is \(survey.facts["architecture"] ?? "?")"
        )
      }
      return versions
    }
  }

  /// Makes a version available on a machine, and returns apt's arguments for it.
  func deliver(_ version: String, to machine: MachineShell, _ survey: MachineSurvey) async throws -> [String]
  {
    for name in Self.names {
      if let bytes = try await file(of: name, version, for: survey.facts["architecture"] ?? "?") {
        try await machine.change(.receive, "copying the package \(name)", [name], input: bytes)
      } else {
        try await machine.change(.download, "fetching the package \(name)", [name, version])
      }
    }
    return Self.names.map { "/var/cache/tercet/\($0).deb" }
  }

  /// The package's file, or nil if apt fetches it.
  func file(of name: String, _ version: String, for architecture: String) async throws -> [UInt8]? {
    switch self {
    case .repository:
      return nil
    case .directory(let path, _):
      let file = "\(path)/\(name)_\(version)_\(architecture).deb"
      guard let data = FileManager.default.contents(atPath: file) else {
        throw CommandFailure(.error, "\(file) cannot be read")
      }
      return Array(data)
    case .installed(let shell, _, _):
      let output = try await shell.run(.repack, "packing \(name)", [name], asRoot: false)
      // A login script may have printed something before the archive.
      return Array(output[(output.prefix(1 << 16).firstRange(of: "!<arch>\n".utf8)?.lowerBound ?? 0)...])
    }
  }
}

struct PackageOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "The output of deploy/package: a directory, or its URL on a web server.",
      discussion:
        "Nodes with Docker also get JuiceFS if the directory has juicefs-VERSION-linux-ARCH.tar.gz.",
      valueName: "place"))
  var packages: String?

  @Option(help: ArgumentHelp("The public key that has signed the repository at that URL.", valueName: "file"))
  var key: String?

  @Flag(help: "Trust the repository at that URL without a signature.")
  var unsigned = false

  private var isURL: Bool { packages?.contains("://") == true }

  func validate() throws {
    guard isURL else {
      if key != nil || unsigned { throw ValidationError("--key and --unsigned are for a URL in --packages") }
      return
    }
    guard packages?.wholeMatch(of: #/https?://[^\s@]+/#) != nil else {
      throw ValidationError("--packages takes an http or https URL; put a password into /etc/apt/auth.conf.d")
    }
    guard (key == nil) == unsigned else {
      throw ValidationError("name the repository's public key with --key, or trust it with --unsigned")
    }
  }

  /// The source of the packages, or nil without `--packages`.
  ///
  /// - Throws: `CommandFailure`.
  func source() throws -> PackageSource? {
    guard let packages else { return nil }
    guard isURL else { return try .directory(at: packages) }
    guard let key else { return .repository(url: packages, key: nil) }
    guard let data = FileManager.default.contents(atPath: key), !data.isEmpty else {
      throw CommandFailure(.error, "\(key) cannot be read, or is empty")
    }
    guard !String(decoding: data, as: UTF8.self).contains("PRIVATE KEY") else {
      throw CommandFailure(.error, "\(key) is a secret key; name the public one, tercet.asc")
    }
    return .repository(url: packages, key: Array(data))
  }
}
