internal import Foundation

/// The process at the other end of a connection, as the kernel describes it.
enum Peer: Equatable, Sendable {
  /// Root, or the daemon's own user, outside any container.
  case root
  /// Any user in the container with this ID.
  case container(String)
  /// Another user of the machine, outside any container. The name is empty if its lookup has failed.
  case user(String)
  case other

  /// The layout of Linux's `struct ucred`.
  struct Credentials: Sendable {
    var process: Int32
    var user: UInt32
    var group: UInt32
  }

  /// A process that cannot be examined, because it has ended or is in an outer PID namespace, is `other`.
  init(_ credentials: Credentials) {
    func describe(_ process: String) -> (namespace: String, groups: String)? {
      guard
        let namespace = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(process)/ns/pid"),
        let groups = try? String(contentsOfFile: "/proc/\(process)/cgroup", encoding: .utf8), !groups.isEmpty
      else { return nil }
      return (namespace, groups)
    }
    guard let peer = describe(String(credentials.process)), let own = describe("self") else {
      self = .other
      return
    }
    let isRoot = credentials.user == 0 || credentials.user == geteuid()
    self.init(
      isRoot: isRoot, user: isRoot ? nil : Self.name(ofUser: credentials.user),
      sharesNamespace: peer.namespace == own.namespace, controlGroups: peer.groups,
      ownControlGroups: own.groups)
  }

  /// Docker names a container's control group after its ID. That also finds one with `--pid host`.
  ///
  /// - Parameter sharesNamespace: whether the process is in the daemon's PID namespace.
  init(isRoot: Bool, user: String?, sharesNamespace: Bool, controlGroups: String, ownControlGroups: String) {
    func containers(in groups: String) -> [Substring] {
      groups.split { !$0.isHexDigit }.filter { $0.count == 64 }
    }
    // The daemon may itself run in a container.
    let own = containers(in: ownControlGroups)
    if let id = containers(in: controlGroups).first(where: { !own.contains($0) }) {
      self = .container(String(id))
    } else if sharesNamespace {
      self = isRoot ? .root : user.map(Self.user) ?? .other
    } else {
      self = .other
    }
  }

  private static func name(ofUser id: UInt32) -> String? {
    let capacity = 16 << 10
    let texts = UnsafeMutablePointer<CChar>.allocate(capacity: capacity)
    defer { texts.deallocate() }
    var entry = passwd()
    var found = UnsafeMutablePointer<passwd>?.none
    guard getpwuid_r(id, &entry, texts, capacity, &found) == 0 else { return "" }
    return found == nil ? nil : String(cString: entry.pw_name)
  }
}
