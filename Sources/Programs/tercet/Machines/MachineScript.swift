/// The shell functions in `Scripts` that `tercet machine` runs on machines. They need only Debian's essential packages,
/// which include `perl-base`. Values reach them as arguments, never as text. Each may be repeated.
enum MachineScript: String, CaseIterable {
  case identify, resolve, survey, version, awaitApt, sections
  case listen, stopListening, probe
  case repack, receive, addRepository, download, installMissing, excludeServers, upgrade
  case checkPackages, unpack, stopAndInstall
  case needsJuicefs, installJuicefs
  case setUp, start, invite, inviteAsRoot
  case readSetup, clean

  /// The case's name in snake case.
  var function: String { rawValue.replacing(#/[A-Z]/#) { "_" + $0.output.lowercased() } }

  /// The script, for `sh -c`.
  var text: String {
    String(decoding: PackageResources.common_sh + file, as: UTF8.self) + "\(function) \"$@\""
  }

  private var file: [UInt8] {
    switch self {
    case .identify, .resolve, .survey, .version, .awaitApt, .sections: PackageResources.facts_sh
    case .listen, .stopListening, .probe: PackageResources.ports_sh
    case .repack, .receive, .addRepository, .download, .installMissing, .excludeServers, .upgrade,
      .checkPackages, .unpack, .stopAndInstall, .needsJuicefs, .installJuicefs:
      PackageResources.packages_sh
    case .setUp, .start, .invite, .inviteAsRoot: PackageResources.joining_sh
    case .readSetup, .clean: PackageResources.cleaning_sh
    }
  }
}
