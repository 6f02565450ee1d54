internal import Support

/// The platforms whose images this machine can run, in Docker's spelling.
package enum HostPlatforms {
  #if arch(x86_64)
    private static let native = ["amd64", "386"]
  #elseif arch(arm64)
    private static let native = ["arm64", "arm"]
  #else
    private static let native: [String] = []
  #endif

  /// By the names of their handlers in `binfmt_misc`.
  private static let emulators: KeyValuePairs = [
    "qemu-x86_64": "amd64", "rosetta": "amd64", "qemu-i386": "386", "qemu-aarch64": "arm64",
    "qemu-arm": "arm",
    "qemu-riscv64": "riscv64", "qemu-ppc64le": "ppc64le", "qemu-s390x": "s390x",
  ]

  /// The machine's own first, such as `linux/amd64`; nil if it is unknown.
  package static var all: [String]? {
    guard !native.isEmpty else { return nil }
    return (native + emulators.filter { isEnabled($0.key) }.map(\.value)).map { "linux/\($0)" }
  }

  static func runs(_ platform: String) -> Bool {
    native.contains { "linux/\($0)" == platform } || all?.contains(platform) != false
  }

  /// Nil if the image does not say. Some build tools write the kernel's name of the architecture.
  static func name(system: String?, architecture: String?) -> String? {
    guard let system, let architecture, !system.isEmpty, !["", "unknown"].contains(architecture) else {
      return nil
    }
    return "\(system)/\(["x86_64": "amd64", "aarch64": "arm64", "i386": "386"][architecture] ?? architecture)"
  }

  private static func isEnabled(_ handler: String) -> Bool {
    bytes(ofFile: "/proc/sys/fs/binfmt_misc/\(handler)")?.starts(with: "enabled".utf8) == true
  }
}
