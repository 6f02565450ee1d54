import APIDocuments
import Synchronization

/// The parts of a log that could not be read, by node.
final class LogGaps: Sendable {
  private let subject: String
  private let reportsAtOnce: Bool
  /// Guards the reasons against the tasks that read the nodes.
  private let reasons = Mutex<[String: [String]]>([:])

  /// - Parameters:
  ///   - subject: such as `lines`.
  ///   - reportsAtOnce: for a followed log, which has no end at which to call `report`.
  init(of subject: String, reportsAtOnce: Bool = false) {
    self.subject = subject
    self.reportsAtOnce = reportsAtOnce
  }

  var nodes: Set<String> { reasons.withLock { Set($0.keys) } }

  func add(_ reason: String, at node: String) {
    guard !Task.isCancelled else { return }
    let isNew = reasons.withLock { reasons in
      guard !reasons[node, default: []].contains(reason) else { return false }
      reasons[node, default: []].append(reason)
      return true
    }
    if isNew, reportsAtOnce { report(reason, at: node) }
  }

  /// Passes a node's lines on, and notes those that are missing.
  func read<Line: TimedLine>(
    at node: String, from open: () throws -> LogStream<Line>, take: ([Line]) async throws -> Void
  ) async {
    do {
      for try await part in try open() {
        switch part {
        case .lines(let lines): try await take(lines)
        case .missing(let reason): add(reason, at: node)
        }
      }
    } catch {
      add("\(error)", at: node)
    }
  }

  func report(except nodes: Set<String> = []) {
    for (node, reasons) in reasons.withLock({ $0 }).sorted(by: { $0.key < $1.key })
    where !nodes.contains(node) {
      for reason in reasons { report(reason, at: node) }
    }
  }

  private func report(_ reason: String, at node: String) {
    StandardError.line("tercet: \(subject) of \(node) are missing: \(reason)")
  }
}
