import APIClient
import APIDocuments
import ArgumentParser
import Cluster

/// `STACK/SERVICE`, or Docker's `STACK_SERVICE`.
struct ServiceArgument: ExpressibleByArgument, Equatable {
  /// Docker's form has one reading for each underscore.
  private let readings: [ServiceName]

  init?(argument: String) {
    let cuts = argument.indices.filter { argument[$0] == "_" }
    let texts = cuts.map { "\(argument[..<$0])/\(argument[$0...].dropFirst())" }
    readings = ([argument] + texts).compactMap { ServiceName($0) }
    guard !readings.isEmpty else { return nil }
  }

  /// The name, as `stack/service`; nil if the argument has several readings.
  var onlyName: String? { readings.count == 1 ? readings[0].description : nil }

  /// Asks the cluster only if there are several readings.
  func name(in client: OperatorClient) async throws -> ServiceName {
    guard readings.count > 1 else { return readings[0] }
    return try name(among: try await client.services().services.map(\.name))
  }

  /// - Parameter known: the cluster's services, as `stack/service`.
  func isAmong(_ known: [String]) -> Bool { readings.contains { known.contains($0.description) } }

  /// - Parameter known: the cluster's services, as `stack/service`.
  /// - Throws: `CommandFailure` unless exactly one reading is a service, or a task such as `shop/web.2`.
  func name(among known: [String]) throws -> ServiceName {
    let found = readings.filter { reading in
      known.contains { $0 == reading.description || reading.description.hasPrefix($0 + ".") }
    }
    if found.count == 1 { return found[0] }
    let text = "\(readings[0].stack)_\(readings[0].service)"
    guard !found.isEmpty else { throw NameKind.service.failure(for: text, among: known) }
    let choices = found.map(\.description).joined(separator: " or ")
    throw CommandFailure(.error, "\(text) is ambiguous; write \(choices)")
  }
}
