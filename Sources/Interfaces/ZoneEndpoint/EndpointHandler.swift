import Cluster
import DequeModule
import Manager
import NIOCore
import NIOHTTP1
import ServerSupport

/// Handles one connection to the zone endpoint.
///
/// Requests are processed concurrently, so that a client's pipelined purges share a batch. Responses are sent
/// in request order, as HTTP requires.
final class EndpointHandler: ChannelDuplexHandler {
  typealias InboundIn = HTTPServerRequestPart
  typealias OutboundIn = Never
  typealias OutboundOut = ByteBuffer

  private let routes: EndpointRoutes
  /// The batcher, or nil for the purger, which needs the manager's view for each purge.
  private let batcher: PurgeBatcher?
  private var context: ChannelHandlerContext?
  private var names: EndpointNames
  private var isAllowed = false
  private var mayPurge = false

  private var reading: Reading?
  private var pending: Deque<Pending> = []
  /// The total body size of the requests in `pending`.
  private var pendingBytes = 0
  /// The sequence number of the first request in `pending`.
  private var firstPending: UInt64 = 0
  private var queries = 0
  /// Nothing more is read; the connection closes after the last answer.
  private var isClosing = false
  private var needsFlush = false
  private var wantsRead = false
  /// When the last complete request arrived, or else when the connection was opened.
  private var lastRequest = NIODeadline.now()
  private var timer: Scheduled<Void>?

  /// A request that is still being received.
  private struct Reading {
    let head: HTTPRequestHead
    var bodyBytes = 0
    /// The body is kept for batches only.
    var body = ByteBuffer()

    var isBatch: Bool { head.method == .POST && head.uri.hasPrefix(EndpointRoutes.batchPath) }
  }

  /// A request that has to be answered.
  private struct Pending {
    let version: HTTPVersion
    let isHead: Bool
    let keepAlive: Bool
    let bodyBytes: Int
    var response: EndpointResponse?
  }

  /// Reading pauses while a connection has this many pending requests.
  private static let maximumPending = 1_024
  /// The limit on one connection's concurrent queries: a response may be hundreds of times larger than its
  /// request.
  private static let maximumQueries = 16
  /// Reading also pauses at this many pending body bytes, which allows one batch and the next.
  private static let maximumPendingBytes = 1 << 20

  init(routes: EndpointRoutes, batcher: PurgeBatcher?) {
    self.routes = routes
    self.batcher = batcher
    names = routes.names
  }

  // MARK: Connection lifecycle

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    if context.channel.isActive { begin(context) }
  }

  func channelActive(context: ChannelHandlerContext) {
    begin(context)
    context.fireChannelActive()
  }

  private func begin(_ context: ChannelHandlerContext) {
    guard timer == nil else { return }
    let configuration = routes.configuration
    isAllowed = context.remoteAddress.map(configuration.allowed.allows) ?? false
    mayPurge = context.remoteAddress.map((configuration.purgers ?? configuration.allowed).allows) ?? false
    names.local = context.localAddress?.ipAddress
    watch(context.channel)
  }

  func channelInactive(context: ChannelHandlerContext) {
    timer?.cancel()
    self.context = nil
    pending.removeAll()
    pendingBytes = 0
    context.fireChannelInactive()
  }

  func handlerRemoved(context: ChannelHandlerContext) {
    timer?.cancel()
    self.context = nil
  }

  /// Enforces the idle timeout. Only complete requests keep a connection open; trickling bytes do not. The
  /// timer is rescheduled only when it fires, because doing so for each of thousands of requests a second
  /// would cost more than the requests.
  private func watch(_ channel: any Channel) {
    let configuration = routes.configuration
    let limit = isAllowed ? configuration.idleTimeout : configuration.unauthenticatedTimeout
    let deadline = lastRequest + limit
    guard deadline > .now() else { return channel.close(promise: nil) }
    timer = channel.eventLoop.assumeIsolated().scheduleTask(deadline: deadline) { [weak self] in
      self?.watch(channel)
    }
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    // After a half-close or at shutdown, answer the pending requests and then close.
    if event is ChannelShouldQuiesceEvent || event as? ChannelEvent == .inputClosed {
      isClosing = true
      closeIfDone(context)
    }
    context.fireUserInboundEventTriggered(event)
  }

  // MARK: Reading

  func read(context: ChannelHandlerContext) {
    // Read and discard a refused client's remaining input: it may not read the response until it has sent
    // everything.
    if isClosing { return context.read() }
    if hasRoom, context.channel.isWritable {
      context.read()
    } else {
      wantsRead = true
    }
  }

  private var hasRoom: Bool {
    pending.count < Self.maximumPending && pendingBytes < Self.maximumPendingBytes
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    readAgain(context)
    context.fireChannelWritabilityChanged()
  }

  private func readAgain(_ context: ChannelHandlerContext) {
    guard wantsRead, hasRoom, context.channel.isWritable else { return }
    wantsRead = false
    context.read()
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !isClosing else { return }
    switch unwrapInboundIn(data) {
    case .head(let head): begin(head)
    case .body(let bytes): take(bytes)
    case .end: end(context)
    }
  }

  private func begin(_ head: HTTPRequestHead) {
    guard isAllowed else {
      return refuse(
        head,
        .text(
          .forbidden, "this network may not use the zone endpoint; see zoneEndpoint.allow in tercetd.yaml"))
    }
    guard head.uri.utf8.count <= routes.configuration.maximumTargetBytes else {
      return refuse(head, .addressTooLong(routes.configuration))
    }
    let request = Reading(head: head)
    // Do not buffer the body of a client that may not purge.
    if request.isBatch, let refusal = refusal(of: head) { return refuse(head, refusal) }
    reading = request
  }

  /// Only batches need a body. Other requests may have a small one, which is discarded.
  private func take(_ bytes: ByteBuffer) {
    guard var request = reading else { return }
    // Drop the second reference, so that the body grows in place without a copy.
    reading = nil
    let configuration = routes.configuration
    let limit = request.isBatch ? configuration.maximumBatchBytes : configuration.maximumBodyBytes
    request.bodyBytes += bytes.readableBytes
    guard request.bodyBytes <= limit else {
      let sentence =
        request.isBatch ? "a batch may have at most \(limit) bytes" : "this request must not have a body"
      return refuse(request.head, .text(.payloadTooLarge, sentence))
    }
    if request.isBatch { request.body.writeImmutableBuffer(bytes) }
    reading = request
  }

  private func end(_ context: ChannelHandlerContext) {
    guard let request = reading else { return }
    reading = nil
    lastRequest = .now()
    let head = request.head
    // After an upgrade or a tunnel the bytes would no longer be HTTP; none is offered here.
    let keepsGoing = head.isKeepAlive && head.method != .CONNECT && !head.headers.contains(name: "upgrade")
    let number = append(head, keepAlive: keepsGoing, bodyBytes: request.body.readableBytes)
    if !keepsGoing { isClosing = true }
    answer(head, request.body, number: number)
  }

  private func refuse(_ head: HTTPRequestHead, _ response: EndpointResponse) {
    let number = append(head, keepAlive: false, bodyBytes: 0)
    isClosing = true
    complete(number, with: response)
    flushIfNeeded()
  }

  private func append(_ head: HTTPRequestHead, keepAlive: Bool, bodyBytes: Int) -> UInt64 {
    pending.append(
      Pending(
        version: head.version, isHead: head.method == .HEAD, keepAlive: keepAlive, bodyBytes: bodyBytes))
    pendingBytes += bodyBytes
    return firstPending + UInt64(pending.count) - 1
  }

  private func answer(_ head: HTTPRequestHead, _ body: ByteBuffer, number: UInt64) {
    if head.isMutating, let refusal = refusal(of: head) {
      complete(number, with: refusal)
      return flushIfNeeded()
    }
    guard head.method == .PURGE, let batcher else { return answerOffEventLoop(head, body, number: number) }
    do throws(PurgeTarget.Refusal) {
      let purges = try purges(head)
      if PurgeForwarding.isPlain(head, listed: routes.configuration.purgeHeaders) {
        batcher.add(purges, for: self, request: number)
      } else {
        forward(head, with: purges, origin: batcher.origin, number: number)
      }
    } catch {
      complete(number, with: error.response)
      flushIfNeeded()
    }
  }

  private func refusal(of head: HTTPRequestHead) -> EndpointResponse? {
    if routes.isPurger { return head.method == .PURGE ? nil : .methodNotAllowed("PURGE") }
    if !mayPurge {
      return .text(.forbidden, "this network may not purge; see zoneEndpoint.purge in tercetd.yaml")
    }
    return head.proxyHeader.map(EndpointResponse.cameThroughProxy)
  }

  private func purges(_ head: HTTPRequestHead) throws(PurgeTarget.Refusal) -> [Purge] {
    let keys = try PurgeTarget.keys { head.headers[$0] }
    guard keys.isEmpty else { return keys }
    return try PurgeTarget.purges(
      target: head.uri, host: head.headers.first(name: "host"), names: names,
      sites: routes.configuration.sites)
  }

  private func forward(_ head: HTTPRequestHead, with purges: [Purge], origin: String, number: UInt64) {
    let hosts = PurgeTarget.forwardedHosts(
      target: head.uri, host: head.headers.first(name: "host"), names: names,
      sites: routes.configuration.sites)
    answerOffEventLoop(number) { [routes] in
      let forwarding = PurgeForwarding(
        head, listed: routes.configuration.purgeHeaders, hosts: hosts,
        state: await routes.gateway.view().state)
      return await routes.commit(purges, forwarding, origin: origin)
    }
  }

  private func answerOffEventLoop(_ head: HTTPRequestHead, _ body: ByteBuffer, number: UInt64) {
    guard head.isMutating || queries < Self.maximumQueries else {
      complete(number, with: .tooManyQueries(Self.maximumQueries))
      return flushIfNeeded()
    }
    let request = EndpointRequest(method: head.method, target: head.uri, body: body)
    answerOffEventLoop(number) { [routes] in
      routes.isPurger ? await routes.purgerResponse(to: head) : await routes.response(to: request)
    }
  }

  /// Answers on a separate task: these requests need the manager's view, which is fetched off the event loop.
  private func answerOffEventLoop(
    _ number: UInt64, with respond: @escaping @Sendable () async -> EndpointResponse
  ) {
    guard let context else { return }
    queries += 1
    let eventLoop = context.eventLoop
    let handler = NIOLoopBound(self, eventLoop: eventLoop)
    Task {
      let response = await respond()
      eventLoop.execute {
        handler.value.queries -= 1
        handler.value.complete(number, with: response)
        handler.value.flushIfNeeded()
      }
    }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    guard let parserError = error as? HTTPParserError, !isClosing else {
      return context.close(promise: nil)
    }
    routes.metrics.garbage(from: context.remoteAddress, parserError)
    let head = HTTPRequestHead(version: .http1_1, method: .GET, uri: "/")
    reading = nil
    let response: EndpointResponse =
      if !isAllowed {
        .text(
          .forbidden, "this network may not use the zone endpoint; see zoneEndpoint.allow in tercetd.yaml")
      } else if parserError == .headerOverflow, requestLines(context)?.isRequestLine ?? false {
        .addressTooLong(routes.configuration)
      } else if parserError == .headerOverflow {
        .text(.requestHeaderFieldsTooLarge, "the request's URL and headers are too large")
      } else if parserError == .invalidMethod, requestLines(context)?.hasRequestLine ?? false {
        .unknownMethod(isPurger: routes.isPurger)
      } else {
        .text(.badRequest, "this is not an HTTP request: \(parserError)")
      }
    refuse(head, response)
  }

  private func requestLines(_ context: ChannelHandlerContext) -> RequestLineWatch? {
    try? context.pipeline.syncOperations.handler(type: RequestLineWatch.self)
  }

  // MARK: Answering

  /// Stores a request's response. It is written after all earlier responses.
  func complete(_ number: UInt64, with response: EndpointResponse) {
    guard let context, number >= firstPending else { return }
    let place = Int(number - firstPending)
    guard place < pending.count else { return }
    pending[place].response = response
    while let first = pending.first, let response = first.response {
      pending.removeFirst()
      firstPending += 1
      pendingBytes -= first.bodyBytes
      write(response, to: first, context)
    }
  }

  private func write(_ response: EndpointResponse, to request: Pending, _ context: ChannelHandlerContext) {
    routes.metrics.answered(response.status)
    let keepAlive = request.keepAlive && !(isClosing && pending.isEmpty)
    let bytes = response.encoded(keepAlive: keepAlive, version: request.version, withBody: !request.isHead)
    context.write(wrapOutboundOut(bytes), promise: nil)
    needsFlush = true
  }

  func flushIfNeeded() {
    guard needsFlush, let context else { return }
    needsFlush = false
    context.flush()
    closeIfDone(context)
    readAgain(context)
  }

  private func closeIfDone(_ context: ChannelHandlerContext) {
    guard isClosing, pending.isEmpty else { return }
    // With unread input, a full close sends a reset that can overtake the response. Close the output first,
    // and give the client a moment to disconnect.
    let channel = context.channel
    timer?.cancel()
    guard isWritten(channel) else {
      // Closing now would lose the output that a slow reader has not received yet.
      timer = channel.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(100)) { [weak self] in
        if let self, let context = self.context { self.closeIfDone(context) }
      }
      return
    }
    context.close(mode: .output, promise: nil)
    timer = context.eventLoop.scheduleTask(in: .seconds(1)) { channel.close(promise: nil) }
  }
}

extension EndpointHandler {
  /// Whether all responses were sent, or the idle timeout has passed.
  private func isWritten(_ channel: any Channel) -> Bool {
    let waiting = (try? channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
    return waiting == 0 || .now() >= lastRequest + routes.configuration.idleTimeout
  }
}

extension HTTPRequestHead {
  /// Whether the method can change state.
  fileprivate var isMutating: Bool { method == .PURGE || method == .POST }

  /// The name of a header which shows that a proxy or cache forwarded the request, or that a web page made a
  /// browser send it.
  fileprivate var proxyHeader: String? {
    ["Origin", "Via", "X-Forwarded-For", "Forwarded", "X-Real-IP", "X-Varnish"].first {
      headers.contains(name: $0)
    }
  }
}
