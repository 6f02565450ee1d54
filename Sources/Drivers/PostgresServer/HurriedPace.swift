/// How often a database is observed while others wait for its reports. A node's hurried databases share one rate, so
/// that twenty failovers leave the processor to the servers. The end of a step is observed at once in any case.
package struct HurriedPace: Sendable {
  package let observationInterval: Duration
  /// The least time between two reports of WAL positions alone.
  package let progressInterval: Duration

  /// - Parameter databases: how many are hurried on this node.
  package init(databases: Int) {
    // Never slower than a primary at rest.
    observationInterval = min(.milliseconds(20) * max(databases, 1), .milliseconds(250))
    progressInterval = min(.milliseconds(50) * max(databases, 1), .milliseconds(500))
  }
}
