package import APIDocuments
package import Cluster
import DockerEngine
package import LoadBalancer
package import Logging
import Manager
package import ServerSupport
import ServiceLifecycle
import Support
import Synchronization

/// Records the requests that fail or are slow at this node's HAProxy, by service.
package final class FailedRequestLog: Sendable {
  private let listener: FailureListener
  private let failedStore: FailedRequestStore
  private let slowStore: FailedRequestStore
  private let gateway: any ManagerGateway
  private let warnings: RareNotice
  /// Guards the failures that the listener's thread has received since the last round.
  private let sampler = Mutex(FailureSampler())

  /// - Parameter secret: a lasting secret of the node, which encrypts the files in both directories.
  package init(
    listener: FailureListener, directory: String, slowDirectory: String, secret: String,
    gateway: any ManagerGateway, logger: Logger
  ) {
    self.listener = listener
    self.gateway = gateway
    failedStore = FailedRequestStore(directory: directory, secret: secret)
    slowStore = FailedRequestStore(directory: slowDirectory, secret: secret, maximumBytes: 16 << 20)
    warnings = RareNotice(logger)
  }

  package func page(of service: ServiceName, _ query: FailedRequestPage.Query) async throws
    -> FailedRequestPage
  {
    try await store(for: query.kind).page(of: service, query)
  }

  private func store(for kind: FailedRequestPage.Kind) -> FailedRequestStore {
    kind == .slow ? slowStore : failedStore
  }

  package func run() async {
    await cancelWhenGracefulShutdown { [self] in
      repeat {
        do {
          try await listener.listen(add) { await record() }
        } catch {
          warnings.tell("failed requests are not recorded", ["error": "\(error)"])
        }
      } while await pause(for: .seconds(60))
    }
  }

  @Sendable private func add(_ failure: RequestFailure) {
    sampler.withLock { $0.add(failure, wallClockMilliseconds: wallClock(), at: .now) }
  }

  private func record() async {
    var before = await gateway.view().state
    while await nextTick(of: .seconds(1)) {
      let view = await gateway.view()
      // After a start the state may lack services until it has caught up.
      if view.isCurrent {
        let kept = KeptLogs(view.state.services.keys)
        for store in [failedStore, slowStore] { await store.removeServices(besides: kept) }
      }
      await save(sampler.withLock { $0.take() }, on: view.node, between: [before, view.state])
      before = view.state
    }
  }

  /// - Parameter states: from before and after the failures. A task that has crashed may be only in the first.
  private func save(_ samples: [FailureSampler.Sample], on node: String, between states: [State]) async {
    guard !samples.isEmpty, let owners = states.last?.routeOwners else { return }
    for (owner, samples) in Dictionary(grouping: samples, by: { owners[$0.failure.route] }) {
      guard let service = owner.flatMap({ ServiceName($0) }) else { continue }
      let tasks = states.map { $0.tasks(of: service).filter { $0.node == node }.map(\.id.description) }
      let requests = samples.map {
        FailedRequest($0, node: node, localTasks: tasks.first { !$0.isEmpty } ?? [])
      }
      for (kind, requests) in Dictionary(grouping: requests, by: \.kind) {
        do { try await store(for: kind).append(requests, to: service) } catch is CancellationError {
          return
        } catch {
          warnings.tell("\(kind) requests are not recorded", ["error": "\(error)"])
        }
      }
    }
  }
}

extension FailedRequest {
  /// - Parameter localTasks: the service's tasks on this node, for a failure whose server HAProxy does not name.
  fileprivate init(_ sample: FailureSampler.Sample, node: String, localTasks: [String]) {
    let failure = sample.failure
    let (tasks, peer): ([String], String) =
      switch failure.server {
      case .task(let id): ([id], "")
      case .node(let name): ([], "node \(name)")
      case .unknown: (failure.cause == .noTask ? [] : localTasks, "another node")
      }
    let server = tasks.isEmpty ? peer : "task " + tasks.joined(separator: " or ")
    let (cause, message): (Cause, String) =
      switch failure.cause {
      case .errorResponse: (.errorResponse, "\(server) answered with an error")
      case .noTask: (.noTask, "no task was ready on any reachable node")
      case .connectionFailed: (.connectionFailed, "\(server) did not accept the connection")
      case .connectionClosed: (.connectionClosed, "\(server) closed the connection without a response")
      case .timedOut: (.timedOut, "\(server) did not answer in time")
      case .invalidResponse: (.invalidResponse, "\(server) sent invalid HTTP, or headers that are too large")
      case .incompleteResponse: (.incompleteResponse, "\(server) did not finish its response")
      case .abandoned: (.abandoned, "the client stopped waiting for \(server)")
      case .slow: (.slow, "\(server) answered slowly")
      case .other(let state):
        (.other, "HAProxy ended the request to \(server), in its termination state \(state)")
      }
    self.init(wallClockMilliseconds: sample.wallClockMilliseconds, node: node, cause: cause, message: message)
    method = failure.method
    host = failure.host
    path = failure.path
    status = failure.status
    durationMilliseconds = failure.durationMilliseconds
    omitted = sample.omitted
    task = tasks.count == 1 ? tasks[0] : nil
  }
}
