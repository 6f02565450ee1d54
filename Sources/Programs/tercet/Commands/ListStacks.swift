import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct ListStacks: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "ls", abstract: "Lists the stacks.",
    discussion: """
      READY counts the tasks of a stack's services, without its jobs. PROBLEMS has the codes of the stack's own \
      problems, which `tercet status STACK` explains. The exit code is 0 even then.

      Examples:
        tercet ls
        tercet ls --json
      """)

  @OptionGroup var cluster: ClusterOptions

  /// The output with `--json`.
  private struct Document: Encodable {
    let answeredBy: String
    let isCurrent: Bool
    let unconfirmedMilliseconds: Int
    let stacks: [Summary]
  }

  private struct Summary: Encodable {
    let name: String
    /// The services, as `stack/service`, like `jobs`.
    let services: [String]
    let jobs: [String]
    let databases: [String]
    let desired: Int
    let serving: Int
    let urls: [String]
    let problems: [ProblemCode]

    private enum CodingKeys: String, CodingKey {
      case name, services, jobs, databases, serving, urls, problems
      case desired = "wanted"
    }

    init(of name: String, in whole: ClusterStatus, owners: ProblemOwners) {
      let status = whole.resources(ofStack: name)
      self.name = name
      services = status.servicesWithoutJobs.map(\.name)
      jobs = (status.jobs ?? []).map(\.name)
      databases = status.databases.map(\.name)
      desired = status.services.reduce(0) { $0 + $1.desired }
      serving = status.services.reduce(0) { $0 + $1.serving }
      urls = (status.routes ?? []).filter { $0.redirectsTo == nil }.map(\.url)
      var seen: Set<ProblemCode> = []
      problems = (whole.problemDetails ?? []).filter { owners.stack(of: $0) == name }.map(\.code)
        .filter { seen.insert($0).inserted }
    }

    var row: [String] {
      let more = urls.count > 1 ? " and \(urls.count - 1) more" : ""
      let codes = problems.map { "\($0)" }.joined(separator: ", ")
      return [
        name, "\(services.count)", "\(serving)/\(desired)", "\(jobs.count)",
        databases.isEmpty ? "-" : databases.joined(separator: ", "), (urls.first ?? "-") + more,
        codes.isEmpty ? "-" : codes,
      ]
    }
  }

  func run(with client: OperatorClient) async throws {
    let status = try await client.status()
    AgeWarning.show(status.freshness)
    let owners = ProblemOwners(status)
    let stacks = status.stacks.map { Summary(of: $0, in: status, owners: owners) }
    var table = TextTable(["stack", "services", "ready", "jobs", "databases", "url", "problems"])
    for stack in stacks { table.add(stack.row) }
    let document = Document(
      answeredBy: status.answeredBy, isCurrent: status.isCurrent,
      unconfirmedMilliseconds: status.unconfirmedMilliseconds, stacks: stacks)
    cluster.show(document, or: stacks.isEmpty ? "There are no stacks." : table.text)
  }
}
