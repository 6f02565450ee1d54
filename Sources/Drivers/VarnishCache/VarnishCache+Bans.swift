import Cluster
import Logging

extension VarnishCache {
  /// Sends bans in one batch.
  ///
  /// - Throws: `expressionRefused` for the first that Varnish rejects. The others are in effect.
  func send(bans expressions: [BanExpression]) async throws(VarnishError) {
    guard !expressions.isEmpty else { return }
    let replies = try await send(expressions.map { .ban($0) })
    for (expression, reply) in zip(expressions, replies) where !reply.isSuccess {
      throw .expressionRefused(expression.command, reason: "\(reply.text) (\(reply.status))")
    }
  }

  /// Applies bans so that no matching object stays and no rejected ban blocks later ones. A rejected ban is
  /// split; if an indivisible part is rejected, the whole cache is flushed.
  ///
  /// - Returns: why the cache was flushed; nil if it was not.
  func carryOut(_ bans: [Ban]) async throws(VarnishError) -> String? {
    do {
      try await send(bans: bans.map(\.expression))
    } catch .expressionRefused {
      // Resend them one by one, including the accepted ones: bans are idempotent.
      for ban in bans {
        guard let refusal = try await refusal(of: ban) else { continue }
        logger.error(
          "flushed the cache, because Varnish rejects a ban",
          metadata: ["cache": "\(configuration.name)", "reason": "\(refusal)"])
        try await flush()
        return "\(refusal)"
      }
    }
    return nil
  }

  /// Why a ban cannot be applied even in parts; nil if it was applied.
  private func refusal(of ban: Ban) async throws(VarnishError) -> VarnishError? {
    guard let refusal = try await refusal(of: ban.expression) else { return nil }
    let parts = ban.parts
    if parts.isEmpty { return refusal }
    for part in parts {
      if let refusal = try await self.refusal(of: part) { return refusal }
    }
    logger.warning(
      "split a ban that Varnish rejects into single bans",
      metadata: ["cache": "\(configuration.name)", "reason": "\(refusal)"])
    return nil
  }

  private func refusal(of expression: BanExpression) async throws(VarnishError) -> VarnishError? {
    do {
      try await send(bans: [expression])
      return nil
    } catch .expressionRefused(let expression, let reason) {
      return .expressionRefused(expression, reason: reason)
    }
  }
}
