import Manager
import Raft
import Testing

@testable import ManagerRuntime

@Suite("The input queue of a manager's loop")
struct MailboxTests {
  @Test("a peer's waiting frames are bounded, and crowd out no other peer's")
  func boundedFrames() {
    let mailbox = Mailbox()
    let disk = Incarnation(high: 1, low: 1)
    let frame = [UInt8](repeating: 0, count: Mailbox.receivedBytesLimit / 4)
    func takeSenders() -> [NodeID] {
      mailbox.takeAll().inputs.compactMap { if case .received(let peer, _, _) = $0 { peer } else { nil } }
    }
    for _ in 1...10 { mailbox.receive([frame], from: NodeID(2), disk: disk) }
    mailbox.receive([frame], from: NodeID(3), disk: disk)
    #expect(takeSenders().map(\.rawValue) == [2, 2, 2, 2, 3])
    mailbox.receive([frame], from: NodeID(2), disk: disk)
    #expect(takeSenders() == [NodeID(2)])
  }
}
