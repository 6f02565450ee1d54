import Foundation
import Repository
import Testing

/// Compares deploy/docs/metrics.md with the names in the sources. No single scrape has them all, because many
/// metrics appear only with a job, a backup, a resource limit or a receiver.
@Suite("The metrics reference")
struct MetricsReferenceTests {
  private func text(_ path: String) throws -> String {
    try String(contentsOf: Repository.url(path), encoding: .utf8)
  }

  private func documented() throws -> [String] {
    try text("deploy/docs/metrics.md").matches(of: #/\n\| `(\w+)` \|/#).map { String($0.1) }
  }

  /// The string literals with a metric's prefix, in the layers that can reach the metrics registry.
  private func exported() throws -> Set<String> {
    var names: Set<String> = []
    for layer in ["Sources/Interfaces", "Sources/Runtime", "Sources/Programs/tercetd"] {
      let files = try FileManager.default.subpathsOfDirectory(atPath: Repository.url(layer).path)
      for file in files where file.hasSuffix(".swift") {
        // A name that is built by interpolation is kept as written, and so fails the comparison.
        let literals = try text("\(layer)/\(file)").split(separator: "\"")
        names.formUnion(literals.filter(isMetricName).map(String.init))
      }
    }
    return names
  }

  private func isMetricName(_ literal: Substring) -> Bool {
    literal.hasPrefix("tercet_") || literal.hasPrefix("process_")
  }

  @Test("it lists every exported metric once, and no other")
  func matchesSources() throws {
    let rows = try documented()
    let names = try exported()
    #expect(names.contains("tercet_build_info"))
    #expect(names.subtracting(rows).sorted() == [], "add these to deploy/docs/metrics.md")
    #expect(Set(rows).subtracting(names).sorted() == [], "Tercet does not export these")
    #expect(rows.count == Set(rows).count, "a metric is listed twice")
  }

  @Test("the Prometheus rules use only metrics that it lists")
  func coversRules() throws {
    let used = Set(try text("deploy/prometheus/alerts.yml").matches(of: #/tercet_\w+/#).map { String($0.0) })
    let rows = try documented()
    #expect(!used.isEmpty)
    #expect(used.subtracting(rows).sorted() == [])
  }
}
