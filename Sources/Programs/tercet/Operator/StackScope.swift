import APIDocuments
import Cluster

/// A stack, or one of its services.
struct StackScope: Equatable {
  let stack: String
  /// The service, without the stack's name; nil for the whole stack.
  let service: String?

  /// Reads `STACK` or `STACK/SERVICE`, whether or not it exists.
  init(_ text: String) {
    let name = ServiceName(text)
    stack = name?.stack ?? text
    service = name?.service
  }

  /// The initializer also reads Docker's `STACK_SERVICE`, unless a stack has that name.
  ///
  /// - Throws: `CommandFailure` with a suggestion, unless the cluster has the stack or the service.
  init(_ text: String, in status: ClusterStatus) throws {
    let services = NameKind.service.names(in: status)
    if status.stacks.contains(text) || services.contains(text) {
      self.init(text)
    } else if text.contains("/") {
      throw NameKind.service.failure(for: text, among: services)
    } else if let argument = ServiceArgument(argument: text), argument.isAmong(services) {
      self.init(try argument.name(among: services).description)
    } else {
      let namesService = services.contains { ServiceName($0)?.service == text }
      throw NameKind.stack.failure(for: text, among: namesService ? services : status.stacks)
    }
  }

  /// - Parameter name: `stack/service`.
  func contains(service name: String?) -> Bool { service.map { name == "\(stack)/\($0)" } ?? true }
}
