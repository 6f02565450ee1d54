import Foundation
package import Testing

/// `Tests/run` sets it to `default` or `full`, once it has installed the servers and entered its namespaces.
private let selection = ProcessInfo.processInfo.environment["TERCET_TESTS"]
private let isInTestRun = selection == "default" || selection == "full"

extension Trait where Self == ConditionTrait {
  /// For a test that needs root or an installed program.
  ///
  /// Having them is not enough: outside namespaces, such a test would change the machine's mounts and packet filter.
  package static func needs(_ requirements: String) -> Self {
    .enabled(if: isInTestRun, "needs \(requirements); run: Tests/run unit")
  }

  /// For a test that takes more than about 15 s if the core is not optimised.
  package static var slow: Self {
    .enabled(if: isInTestRun, "is slow in an unoptimised build; run: Tests/run unit")
  }

  /// For load tests, long waits and variants. `junit_results.py` accepts a skip with this reason only.
  package static var long: Self {
    .enabled(if: selection == "full", "takes long; run: Tests/run --full unit")
  }
}
