package import Testing

/// The tags by which `Tests/run` selects tests. A tag on a suite holds for everything in it, and one on a suite named
/// `WholeTarget` for the whole test target.
extension Tag {
  /// Runs only with `--full`, or when a filter names it: load tests, long waits, variants, and tests with a lab of
  /// their own.
  @Tag package static var long: Self

  // Each of the following groups runs in a process of its own. The tests of a process share its few threads, so those
  // that only calculate would hold all of them for a minute, and let the timeouts of the others' servers pass.

  /// No input or output, except to a disk in memory.
  @Tag package static var pure: Self

  /// Calculates or waits for the disk without yielding.
  @Tag package static var blocking: Self

  /// Starts proxies, whose health checks take a starved server for a dead one.
  @Tag package static var proxies: Self

  /// Runs fake managers in the test process, whose clients time out if all tests start at once.
  @Tag package static var clients: Self

  /// Belongs to the part `lab`.
  @Tag package static var integration: Self
}
