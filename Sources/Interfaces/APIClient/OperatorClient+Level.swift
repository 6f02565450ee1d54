import APIDocuments
public import Cluster
import NIOCore
import Support
import Synchronization

// The command's one check of the managers' version.
//
// A manager ignores the JSON keys that it does not know, so an old one would carry out a new request in part. The client
// therefore checks the level before its first change. A read costs no further request: the level is only checked to
// explain a path that the manager lacks, or an answer that cannot be read.

extension OperatorClient {
  /// How long a new cluster may take from its first election to its first raise.
  private static let foundingTime = Swift.Duration.seconds(5)

  /// The cluster's feature level, as one manager has applied it. Nil before level 7, whose release first told it.
  public func featureLevel() async throws(ClientError) -> FeatureLevel? {
    let bytes: ByteBuffer
    do throws(ClientError) {
      bytes = try await askInTurn(Question("/v1/nodes"))
    } catch {
      if case .rejected(.notFound, _) = error { return nil }
      throw error
    }
    do {
      return FeatureLevel(
        rawValue: try JSON.decode(NodeList.self, from: bytes.readableBytesView).featureLevel)
    } catch {
      throw .unreadable(error)
    }
  }

  /// Returns if the cluster has `FeatureLevel.minimum`, or the configuration does not require it. A level never falls,
  /// so a cluster that has passed is not asked again.
  ///
  /// A command calls this itself if an old manager's answers would mislead it, or before it does costly work.
  ///
  /// - Throws: `ClientError.belowMinimumLevel`; `.noQuorum` if a lower level cannot be confirmed.
  public func requireMinimumLevel() async throws(ClientError) {
    guard needsLevelCheck.load(ordering: .relaxed) else { return }
    var level = try await featureLevel()
    let deadline = ContinuousClock.now + Self.foundingTime
    while level ?? .first < .minimum {
      // A manager that has just started may not have applied the raise yet. It has after this request.
      _ = try await askInTurn(Question("/v1/status?current=1"))
      level = try await featureLevel()
      if level ?? .first >= .minimum { break }
      guard level == .first, ContinuousClock.now < deadline, await pause(for: .milliseconds(100))
      else { throw .belowMinimumLevel(level) }
    }
    needsLevelCheck.store(false, ordering: .relaxed)
  }

  /// Returns if the cluster would carry out all of the stack. A manager of the previous release would ignore `x-shared`,
  /// and run the volume as a local one. No such manager takes part in a cluster that has the level.
  ///
  /// - Throws: `ClientError.refused`, and the errors of `requireMinimumLevel`.
  public func requireLevel(for stack: Stack) async throws(ClientError) {
    try await requireMinimumLevel()
    guard let volume = stack.sharedVolumes?.first else { return }
    if try await featureLevel() ?? .first >= .sharesVolumes { return }
    // The manager may not have applied the raise yet. It has after this request.
    _ = try await askInTurn(Question("/v1/status?current=1"))
    if try await featureLevel() ?? .first >= .sharesVolumes { return }
    throw .refused(
      reason:
        "volume \(stack.name)/\(volume.name) has `x-shared`, which the cluster does not know until all its "
        + "managers run this version of Tercet; finish the upgrade first, as with `tercet machine upgrade`")
  }

  /// The error to report in place of a failure that an old manager may have caused; nil if the level is not the cause.
  public func levelRefusal() async -> ClientError? {
    do throws(ClientError) {
      try await requireMinimumLevel()
    } catch {
      if case .belowMinimumLevel = error { return error }
    }
    return nil
  }

  /// The error itself, unless it is a missing path and the level explains that.
  func explaining(_ error: ClientError) async -> ClientError {
    guard case .rejected(.notFound, _) = error else { return error }
    return await levelRefusal() ?? error
  }
}
