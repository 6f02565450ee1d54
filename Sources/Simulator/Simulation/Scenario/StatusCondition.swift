package import APIDocuments
import Cluster

/// `status=link_cut,by:m3,no:service_degraded`: what `tercet status` answers.
public struct StatusCondition: Hashable, Sendable {
  enum Claim: Hashable, Sendable {
    /// `ok`
    case hasNoProblems
    /// `link_cut`: the first problem, and the cause of all others.
    case cause(ProblemCode)
    /// `with:database_not_replicated`
    case has(ProblemCode)
    /// `no:service_degraded`
    case lacks(ProblemCode)
    /// `by:m3`
    case answeredBy(Target)
    /// `spares:m3`: no problem lies on the machine or names it.
    case spares(Target)
  }

  /// `status(m1)`: the only manager that is asked.
  package var manager: Target?
  var claims: [Claim]

  /// - Parameter names: the runner's names of a target's machines.
  package func holds(for status: ClusterStatus, names: (Target) -> [String]) -> Bool {
    let problems = status.problemDetails ?? []
    return claims.allSatisfy { claim in
      switch claim {
      case .hasNoProblems: status.problems.isEmpty
      case .cause(let code): problems.filter { $0.cause == nil }.map(\.code) == [code]
      case .has(let code): problems.contains { $0.code == code }
      case .lacks(let code): !problems.contains { $0.code == code }
      case .answeredBy(let target): names(target).contains(status.answeredBy)
      case .spares(let target): Set(problems.flatMap(Self.words)).isDisjoint(with: names(target))
      }
    }
  }

  private static func words(of problem: ProblemDetail) -> [String] {
    [problem.node ?? ""] + problem.message.split { " :;,".contains($0) }.map(String.init)
  }

  /// As scenario files write it.
  var text: String {
    let words = claims.map { claim -> String in
      switch claim {
      case .hasNoProblems: "ok"
      case .cause(let code): code.rawValue
      case .has(let code): "with:\(code.rawValue)"
      case .lacks(let code): "no:\(code.rawValue)"
      case .answeredBy(let target): "by:\(target.text)"
      case .spares(let target): "spares:\(target.text)"
      }
    }
    return "status\(manager.map { "(\($0.text))" } ?? "")=" + words.joined(separator: ",")
  }
}
