import Foundation
import ManagerRuntime
import ServiceLifecycle
import Support

/// Readiness and watchdog messages, as sd_notify(3) describes them. Without systemd nothing is sent.
struct Systemd: Sendable {
  private let socketPath: String?
  private let watchdog: Duration?

  /// Removes the variables, so that Postgres, which speaks the same protocol, does not inherit them. To be called before
  /// there are other threads that read the environment.
  init() {
    func take(_ name: String) -> String? {
      defer { unsetenv(name) }
      return getenv(name).map { String(cString: $0) }
    }
    socketPath = take("NOTIFY_SOCKET")
    watchdog = take("WATCHDOG_USEC").flatMap { Int($0) }.map { .microseconds($0) }
    unsetenv("WATCHDOG_PID")
  }

  /// A message that is lost shows in systemd's own timeout.
  func notify(_ message: String) {
    guard let socketPath else { return }
    var address = sockaddr_un()
    address.sun_family = sa_family_t(AF_UNIX)
    // A leading @ means the abstract namespace.
    let path = socketPath.hasPrefix("@") ? [0] + Array(socketPath.utf8.dropFirst()) : Array(socketPath.utf8)
    let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { return }
    defer { close(descriptor) }
    guard path.count < MemoryLayout.size(ofValue: address.sun_path) else { return }
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path) }
    let length = socklen_t(MemoryLayout<sa_family_t>.size + path.count)
    _ = withUnsafePointer(to: address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        sendto(descriptor, message, message.utf8.count, Int32(MSG_DONTWAIT), $0, length)
      }
    }
  }

  /// Feeds the watchdog for as long as the node's loop answers.
  struct Watchdog: Service {
    let systemd: Systemd
    let runtime: ManagerRuntime

    func run() async throws {
      await cancelWhenGracefulShutdown {
        while await pause(for: systemd.watchdog.map { $0 / 4 } ?? .seconds(3_600)) {
          _ = await runtime.view()
          systemd.notify("WATCHDOG=1")
        }
      }
      systemd.notify("STOPPING=1")
    }
  }
}
