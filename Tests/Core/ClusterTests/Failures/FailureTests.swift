import Cluster
import Testing
import WireFormat

@Suite("Failures")
struct FailureTests {
  private static let message: FailureText =
    "restic failed: \(quoting: "bad hunter2-and-more\u{1b}[2J\n"); try again"

  @Test("the summary lacks the output, which is masked and escaped for its readers")
  func forms() {
    let text = FailureText("on a: \(Self.message)")
    #expect(text.summary == "on a: restic failed: [output hidden]; try again")
    #expect(
      text.disclosed(maskedBy: Redactor(["hunter2-and-more", "again"]))
        == #"on a: restic failed: bad ***\x1b[2J\n; try again"#)
    let unknown = FailureText("\(quoting: "password=abc postgres://ana:abc@db")")
    #expect(unknown.disclosed(maskedBy: Redactor([])) == "password=*** postgres://ana:***@db")
  }

  @Test("no shortened message shows the output")
  func shortened() {
    for count in 0...Self.message.encoded.count {
      for part in [Self.message.encoded.prefix(count), Self.message.encoded.suffix(count)] {
        #expect(!FailureText("\(part), \(Self.message)").summary.contains("hun"), "\(count)")
      }
    }
  }

  @Test("output cannot end its quote")
  func nested() {
    #expect(
      FailureText("a \(quoting: Self.message.encoded + "\u{fffb}more") b").summary == "a [output hidden] b")
  }

  @Test("a quote is encoded between the released marks, and survives optionals and untyped errors")
  func encoding() {
    struct Failure: QuotingError { let text: FailureText }
    let text: FailureText = "a \(quoting: "b")\(quoting: "")" + " c"
    #expect(text.encoded == "a \u{fff9}b\u{fffb} c")
    let error: any Error = Failure(text: text)
    let optional: FailureText? = text
    let copies: [FailureText] = ["\(text)", "\(error)", FailureText(String(describing: text))]
    #expect(copies == [text, text, text])
    #expect(FailureText(String(describing: optional)).summary == #"Optional("a [output hidden] c")"#)
  }

  @Test("stored text is read unchanged, even with a lost mark", arguments: ["", "a\u{fff9}b", "a\u{fffb}b"])
  func stored(text: String) throws {
    let outcome = BackupOutcome(.failed, FailureText(text))
    #expect(try BackupOutcome(decoding: outcome.encoded()).message.encoded == text)
  }

  @Test(
    "a run's reason is stored in the released words",
    arguments: [
      (JobRun.Reason.unstated, ""), (.replacedByEvent, "the run for a newer event replaced it"),
      (.awaitsRollout, "it waits until the new version is rolled out"),
      (.unplaceable("a is drained"), "no node can run it: a is drained"),
      (.stopping(run: 12), "run 12 is being stopped"),
      (.stopping(run: nil), "an earlier task is being stopped"),
      (.other("run 12 is still running"), "run 12 is still running"),
    ] as [(JobRun.Reason, FailureText)])
  func runReasons(reason: JobRun.Reason, words: FailureText) {
    #expect(reason.stored == words && JobRun.Reason.restoring(words) == reason)
  }

  @Test("the other facts that released logs and reports hold in words are read")
  func releasedTexts() {
    #expect(Rollout.Cause.restoring("requested by an operator") == .requested)
    #expect(Rollout.Cause.restoring("exit code 1") == .failure("exit code 1"))
    let exit = ContainerObservation.exitMessage(code: 137, causes: ["out of memory"], output: "exit code 2")
    #expect(
      ContainerObservation.exitCode(in: exit.encoded) == 137
        && ContainerObservation.exitCode(in: "3 tries") == nil)
    let summary = Intent.deploy(Stack(name: "shop", services: [], databases: [])).summary
    let record = HistoryRecord(
      index: 1, wallClockMilliseconds: 0, origin: "", summary: summary, outcome: .accepted)
    #expect(record.deployedStack == "shop")
  }
}
