/// A disk call that can fail.
enum DiskCall: Sendable {
  case open, read, write, truncate, sync, delete
}

/// A fault to inject at a call.
package struct DiskFault: Sendable {
  package enum Kind: String, CaseIterable, Sendable {
    case kill = "kills"
    case powerCut = "power cuts"
    case inputOutput = "I/O errors"
    case full = "full disks"
    case failedSync = "failed syncs"

    /// Whether the process is gone with it, before it can do anything about it.
    var endsProcess: Bool { self == .kill || self == .powerCut }
  }

  var kind: Kind
  /// The number of eligible calls that succeed before the fault.
  var callsLeft: Int
  /// Whether the call has its effect, or a part of it, though the caller never hears of it, or hears of a failure.
  var hasEffect: Bool
  /// Whether the same call goes on to fail as long as the process lives.
  var lasts: Bool

  package init(kind: Kind, callsLeft: Int, hasEffect: Bool, lasts: Bool) {
    self.kind = kind
    self.callsLeft = callsLeft
    self.hasEffect = hasEffect
    self.lasts = lasts
  }

  func applies(to call: DiskCall, growing: Bool) -> Bool {
    switch kind {
    case .kill, .powerCut: call != .read
    case .inputOutput: true
    case .full: growing
    case .failedSync: call == .sync
    }
  }
}

/// A call that failed, with the reason that `errno` gives.
package struct DiskFailure: Error {
  package let code: CInt
}
