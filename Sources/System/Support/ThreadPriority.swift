import Glibc

/// Lets the calling thread run ahead of the ordinary ones in its control group, with about nine times their share of a
/// busy processor. The threads and programs that it starts are ordinary again. Without `CAP_SYS_NICE` nothing changes.
package func raiseThreadPriority() {
  let resetOnFork: Int32 = 0x4000_0000
  var parameters = sched_param()
  // On Linux, both calls apply to the calling thread alone; see sched(7).
  guard sched_setscheduler(0, SCHED_OTHER | resetOnFork, &parameters) == 0 else { return }
  _ = nice(-10)
}
