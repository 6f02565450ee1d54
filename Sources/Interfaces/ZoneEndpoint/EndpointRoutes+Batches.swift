import APIDocuments
import Cluster
import Manager
import NIOCore
import NIOHTTP1
import ServerSupport

extension EndpointRoutes {
  /// `POST /v1/purge`: the batch is committed atomically.
  func take(_ request: EndpointRequest) async -> EndpointResponse {
    let batch: PurgeBatch
    do {
      batch = try JSON.decode(PurgeBatch.self, from: request.body.readableBytesView)
    } catch let error as DecodingError {
      return .text(.badRequest, error.place)
    } catch {
      return .text(.badRequest, "the body cannot be read: \(error)")
    }
    let purges: [Purge]
    do throws(PurgeBatch.Refusal) {
      purges = try batch.purges(names: names, sites: configuration.sites)
    } catch {
      return .text(.badRequest, error.description)
    }
    do throws(GatewayError) {
      return try await submit(purges, request: batch.requestID)
    } catch {
      metrics.refused(purges.count, error)
      return .failure(error)
    }
  }

  private func submit(_ purges: [Purge], request: RequestID?) async throws(GatewayError) -> EndpointResponse {
    let origin = "door/\(configuration.node)"
    guard let request else {
      try await gateway.purge(purges, origin: origin)
      return .json(.ok, PurgeReply(purges: purges.count))
    }
    let applied = try await gateway.submit(.purge(purges), request: request, origin: origin)
    if let reason = applied.outcome.refusalText { return .text(.conflict, reason) }
    return .json(
      .ok, PurgeReply(purges: purges.count, index: applied.index, repeated: applied.isRepeated))
  }
}
