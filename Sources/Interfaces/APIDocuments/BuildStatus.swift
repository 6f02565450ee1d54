public import Cluster

/// The part of a `BuildRecord` that every operator may read.
public struct BuildStatus: Hashable, Codable, Sendable {
  /// Missing if the build's context was in no Git commit.
  public var source: BuildRecord.Source?
  /// Missing for the Dockerfile's last stage.
  public var target: String?
  /// The names of its arguments, sorted.
  public var arguments: [String]

  package init(_ record: BuildRecord) {
    source = record.source
    target = record.target
    arguments = record.arguments.map(\.name)
  }
}
