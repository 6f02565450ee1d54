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
    guard let purger = await gateway.view().state.purgers[stack] else {
      // Not 404, which Plone counts as success. This manager may only be behind.
      return .failure(
        .unavailable(reason: "this node knows no purger of that stack; deploy it with x-purger"))
    }
    do throws(PurgeTarget.Refusal) {
      let keys = try PurgeTarget.keys { head.headers[$0] }
      let addresses = try PurgeTarget.purges(target: head.uri, forPurgerOf: purger.sites)
      let requests = headerFilter.purges(of: head, listed: purger.headers ?? [], stack: stack) { [nil] }
      return await commit(keys + addresses + requests, of: stack)
    } catch {
      return error.response
    }
  }

  private func commit(_ purges: [Purge], of stack: String) async -> EndpointResponse {
    if let diagnostic = State.diagnostic(of: purges) { return .text(.badRequest, diagnostic) }
    let start = NIODeadline.now()
    do throws(GatewayError) {
      try await gateway.purge(purges, origin: "purger/\(stack)")
      metrics.purged(1, in: .now() - start)
      return .ok
    } catch {
      metrics.refused(1, error)
      return .failure(error)
    }
  }
}
