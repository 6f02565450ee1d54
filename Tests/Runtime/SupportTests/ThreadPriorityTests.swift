import Foundation
import Support
import Testing

@Suite("A thread's priority")
struct ThreadPriorityTests {
  @Test("root raises it for one thread, and the threads that this one starts are ordinary")
  func notInherited() async {
    let ordinary = nice(0)
    let (raised, inherited): (Int32, Int32) = await withCheckedContinuation { result in
      Thread.detachNewThread {
        raiseThreadPriority()
        let raised = nice(0)
        Thread.detachNewThread { result.resume(returning: (raised, nice(0))) }
      }
    }
    #expect(raised < ordinary || geteuid() != 0)
    #expect(inherited == max(raised, 0))
    #expect(nice(0) == ordinary)
  }
}
