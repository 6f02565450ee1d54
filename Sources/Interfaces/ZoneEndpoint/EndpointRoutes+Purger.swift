import Cluster
import Manager
import NIOCore
import NIOHTTP1
import ServerSupport

extension EndpointRoutes {
  /// HAProxy sets it to the stack whose purger was called.
  private static let stackHeader = "x-tercet-purger"

  /// Answers a request on the purger's socket, which containers reach: only `PURGE` and `/healthz` exist there.
  func purgerResponse(to head: HTTPRequestHead) async -> EndpointResponse {
    if head.method == .PURGE { return await purge(head) }
    let request = EndpointRequest(method: head.method, target: head.uri)
    guard request.path == "/healthz", [.GET, .HEAD, .OPTIONS].contains(head.method) else {
      return .methodNotAllowed("PURGE")
    }
    return await response(to: request)
  }

  private func purge(_ head: HTTPRequestHead) async -> EndpointResponse {
    let stacks = head.headers[Self.stackHeader]
    guard stacks.count == 1, let stack = stacks.first else {
      return .text(
        .badRequest, "expected one \(Self.stackHeader) header; call the purger by its service name")
    }
    let state = await gateway.view().state
    guard let purger = state.purgers[stack] else {
      // Not 404, which Plone counts as success. This manager may only be behind.
      return .failure(
        .unavailable(reason: "this node knows no purger of that stack; deploy it with x-purger"))
    }
    do throws(PurgeTarget.Refusal) {
      let keys = try PurgeTarget.keys { head.headers[$0] }
      let addresses = try PurgeTarget.purges(target: head.uri, forPurgerOf: purger.sites)
      let forwarding = PurgeForwarding(head, purger: purger, stack: stack, state: state)
      return await commit(keys + addresses, forwarding, origin: Manager.PurgeRequest.origin(ofPurger: stack))
    } catch {
      return error.response
    }
  }

  /// Commits a request's purges, and answers with an error if they are not all that the client has asked for.
  func commit(_ plain: [Purge], _ forwarding: PurgeForwarding, origin: String) async -> EndpointResponse {
    let purges = plain + forwarding.purges
    if let diagnostic = State.diagnostic(of: purges) { return .text(.badRequest, diagnostic) }
    let start = NIODeadline.now()
    do throws(GatewayError) {
      try await gateway.purge(purges, origin: origin)
      metrics.purged(1, in: .now() - start)
      guard let omission = forwarding.omission else { return .ok }
      metrics.incomplete(omission)
      return .text(.unprocessableEntity, "the URL is purged, but other pages may stay: \(omission)")
    } catch {
      metrics.refused(1, error)
      return .failure(error)
    }
  }
}
