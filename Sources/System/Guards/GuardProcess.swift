// Guards: the processes that fence a database or an ingress when tercetd cannot, and their launcher.

package import Glibc
import Synchronization

/// The time of the last renewal, or 0 once it was taken. The signal handler sets it, and may do little else.
private let renewal = Atomic<Int64>(0)
/// The value that came with the last renewal.
private let leasedTolerance = Atomic<Int32>(0)
/// The inode of the locked file, in the guard's process.
private let lockedInode = Mutex<UInt64?>(nil)

/// A `tercet-guard`: a process that outlives the manager, which renews its lease with SIGUSR1. The signal's value is
/// the cluster's tolerance, so that needs no disk.
///
/// A running guard holds a lock in its directory. The kernel names the lock's holder, so a reused process
/// number is never signalled.
package enum GuardProcess {
  private static func lockPath(in directory: String) -> String { directory + "/guard" }

  /// Makes this process the directory's guard for the rest of its life. Returns false if there is one
  /// already.
  ///
  /// - Parameter name: the name in process lists, of at most 15 bytes.
  package static func become(in directory: String, name: String = "tercet-guard") -> Bool {
    var action = sigaction()
    action.sa_flags = SA_SIGINFO | SA_RESTART
    action.__sigaction_handler.sa_sigaction = { _, signal, _ in
      leasedTolerance.store(signal?.pointee._sifields._rt.si_sigval.sival_int ?? 0, ordering: .relaxed)
      renewal.store(GuardProcess.nanosecondsSinceBoot, ordering: .releasing)
    }
    sigaction(SIGUSR1, &action, nil)
    // `killall tercetd` must not end it.
    let nameFile = open("/proc/self/comm", O_WRONLY | O_CLOEXEC)
    _ = write(nameFile, name, name.utf8.count)
    close(nameFile)
    let file = open(lockPath(in: directory), O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    var lock = flock()
    lock.l_type = Int16(F_WRLCK)
    guard file >= 0, fcntl(file, F_SETLK, &lock) == 0 else { return false }
    lockedInode.withLock { $0 = inode(in: directory) }
    return true
  }

  /// When the lease was last renewed, in `nanosecondsSinceBoot`; nil if it was not since the last call.
  package static func takeRenewal() -> (time: Int64, toleranceMilliseconds: Int)? {
    let time = renewal.exchange(0, ordering: .acquiring)
    return time == 0 ? nil : (time, Int(leasedTolerance.load(ordering: .relaxed)))
  }

  /// Whether the directory is the guard's own. False once the directory was removed or replaced.
  package static func isOwn(_ directory: String) -> Bool {
    lockedInode.withLock { $0 == inode(in: directory) }
  }

  package static func running(in directory: String) -> pid_t? {
    let file = open(lockPath(in: directory), O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { return nil }
    defer { close(file) }
    var lock = flock()
    lock.l_type = Int16(F_WRLCK)
    guard fcntl(file, F_GETLK, &lock) == 0, lock.l_type != Int16(F_UNLCK), lock.l_pid > 1 else { return nil }
    return lock.l_pid
  }

  /// Returns false if no guard runs.
  package static func renewLease(in directory: String, toleranceMilliseconds: Int) -> Bool {
    let value = sigval(sival_int: Int32(clamping: toleranceMilliseconds))
    return running(in: directory).map { sigqueue($0, SIGUSR1, value) == 0 } ?? false
  }

  /// The guards' clock, which goes on while the machine is suspended.
  package static var nanosecondsSinceBoot: Int64 {
    var time = timespec()
    clock_gettime(CLOCK_BOOTTIME, &time)
    return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
  }

  private static func inode(in directory: String) -> UInt64? {
    var status = stat()
    return stat(lockPath(in: directory), &status) == 0 ? UInt64(status.st_ino) : nil
  }
}
