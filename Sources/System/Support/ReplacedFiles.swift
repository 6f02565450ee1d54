package import Glibc

/// Finds the programs and libraries that a process still runs although an upgrade has replaced or removed their files.
package enum ReplacedFiles {
  private static let mark = " (deleted)\n"
  /// Code there is generated at run time and deleted by design, as Varnish's compiled VCL is.
  private static let transientPrefixes = ["/memfd:", "/dev/", "/SYSV", "/run/", "/tmp/", "/var/", "/[aio]"]

  /// Their paths in the order of the address space, where the program comes first. Empty if the process is gone.
  package static func of(_ process: pid_t) -> [String] { read(maps: "/proc/\(process)/maps") }

  /// - Parameter maps: a file in the format of proc_pid_maps(5).
  package static func read(maps: String) -> [String] {
    guard let file = fopen(maps, "re") else { return [] }
    var line = UnsafeMutablePointer<CChar>?.none
    var capacity = 0
    defer {
      free(line)
      fclose(file)
    }
    var paths: [String] = []
    while getline(&line, &capacity, file) > 0, let line {
      guard strstr(line, mark) != nil, let path = codePath(in: String(cString: line)) else { continue }
      if !paths.contains(path) { paths.append(path) }
    }
    return paths
  }

  private static func codePath(in line: String) -> String? {
    let fields = line.split(separator: " ", maxSplits: 5)
    guard fields.count == 6, fields[1].contains("x"), line.hasSuffix(mark) else { return nil }
    let path = original(String(fields[5].drop { $0 == " " }.dropLast()))
    return path.hasPrefix("/") && !transientPrefixes.contains(where: path.hasPrefix) ? path : nil
  }

  /// Removes the kernel's mark of a deleted file, and the suffix under which dpkg may have renamed it.
  package static func original(_ path: String) -> String {
    [" (deleted)", ".dpkg-new", ".dpkg-tmp"].reduce(path) { path, suffix in
      path.hasSuffix(suffix) ? String(path.dropLast(suffix.count)) : path
    }
  }

  /// The last components of the paths, each once.
  package static func names(of paths: [String]) -> [String] {
    paths.compactMap { $0.split(separator: "/").last.map(String.init) }
      .reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
  }
}
