internal import Cluster
internal import Foundation
internal import NIOCore
internal import NIOHTTP1

extension SwarmView {
  func createService(_ request: APIRequest, _ body: JSON) throws(APIError) -> Write {
    var write = Write(status: .created)
    var specification = try serviceSpecification(in: body, warnings: &write.warnings)
    if specification["Name"] == nil {
      specification["Name"] = .string("service-" + String(UInt32.random(in: 0...UInt32.max), radix: 36))
    }
    let name = try self.name(ofNew: specification)
    try require(stack: name.stack)
    var identifier = id(name)
    let order = WrittenOrder(body: body, isFromStackFile: deployment(of: name.stack) != nil)
    if state.isReplaced(name) {
      write.warnings = [
        DeployWarning(.replacedService, "\(name.swarmName) is not deployed: \(Self.replacement)")
      ]
    } else if let known = state.services[name], try overtakesWriter(of: .service(name), in: name.stack) {
      try replace((name, known), by: specification, body: body, request, in: &write)
    } else if state.services.keys.lazy.map(\.swarmName).contains(name.swarmName) {
      throw APIError(
        .conflict, "name conflicts with an existing object: service \(name.swarmName) already exists")
    } else if var service = try translate(&specification, as: name, in: &write) {
      service.update.isStopFirstWritten = order.isStopFirst
      let login = try Self.login(request, for: service)
      let run = deployment(of: name.stack)
      write.edit = Edit(
        .service(service, stack: name.stack, login: login, restarts: false),
        document: WrittenDocument(specification: specification, deployment: run).text)
      write.edit?.deployment = run?.id
    } else {
      identifier = schedulerID
    }
    write.reply = ["ID": identifier, "Warnings": write.warnings.map(\.text)]
    return write
  }

  func update(_ known: NamedService, _ request: APIRequest, _ body: JSON) throws(APIError) -> Write {
    let name = known.name
    try require(stack: name.stack)
    if try !overtakesWriter(of: .service(name), in: name.stack) {
      try checkVersion(in: request, of: "service", current: state.version(ofService: name))
    }
    var write = Write()
    switch request.query["rollback"] ?? "" {
    case "", "none":
      let specification = try serviceSpecification(in: body, warnings: &write.warnings)
      try replace(known, by: specification, body: body, request, in: &write)
    case "previous": try rollBack(known, in: &write)
    default: throw APIError(.badRequest, "invalid rollback: use `previous` or `none`")
    }
    write.reply = ["Warnings": write.warnings.map(\.text)]
    return write
  }

  /// The request's `ServiceSpec`, with the defaults that depend on other fields.
  private func serviceSpecification(in body: JSON, warnings: inout [DeployWarning]) throws(APIError) -> JSON {
    var specification = try Schema.service.read(body, warnings: &warnings)
    if specification["Mode"]?.members.isEmpty != false {
      specification["Mode"] = ["Replicated": JSON(["Replicas": 1])]
    }
    if let job = specification["Mode"]?["ReplicatedJob"] {
      let total = job["TotalCompletions"] ?? job["MaxConcurrent"] ?? .integer(1)
      specification["Mode"]?["ReplicatedJob"] = [
        "TotalCompletions": total, "MaxConcurrent": job["MaxConcurrent"] ?? total,
      ]
    }
    if let networks = specification["Networks"], specification["TaskTemplate"]?["Networks"] == nil {
      specification["TaskTemplate"]?["Networks"] = networks
    }
    specification["Networks"] = nil
    for kind in [SecretID.Kind.secret, .config] {
      try specification.container?[kind.field + "s"]?.updateItems { reference throws(APIError) in
        guard reference[kind.field + "Name"] == nil else { return }
        let found = try secret(reference[kind.field + "ID"]?.text ?? "", kind)
        reference[kind.field + "Name"] = .string(found.id.name)
      }
    }
    return specification
  }

  /// Also brings the specification into the form that is stored: without masks, and with the networks' IDs.
  ///
  /// - Parameter known: the refusals that do not stop the request, because the service runs with their causes already.
  /// - Returns: nil for swarm-cronjob.
  func translate(
    _ specification: inout JSON, as name: ServiceName, accepting known: [String] = [], in write: inout Write
  ) throws(APIError)
    -> Service?
  {
    try Masks(state: state, service: state.services[name]?.specification).restore(in: &specification)
    var translation = ServiceTranslation(view: self, name: name)
    let service = try translation.read(specification)
    let refusals = translation.refusals.filter { !known.contains($0) }
    guard refusals.isEmpty else { throw APIError(.badRequest, refusals.joined(separator: "\n")) }
    write.warnings += translation.warnings
    write.replicaWarnings = translation.replicaWarnings
    specification["TaskTemplate"]?["Networks"]?.updateItems { attachment in
      let target = attachment["Target"]?.text ?? ""
      attachment["Target"] = .string(id(.networks, network(target) ?? target))
    }
    return service
  }

  private func name(ofNew specification: JSON) throws(APIError) -> ServiceName {
    let text = specification["Name"]?.text ?? ""
    var name = ServiceName(stack: ServiceName.standaloneStack, service: text)
    if let stack = specification["Labels"]?[Self.stackLabel]?.text {
      guard isValidName(stack), stack != ServiceName.standaloneStack else {
        throw APIError(at: "Labels", "`\(stack.prefix(100))` is not a valid stack name")
      }
      guard text.hasPrefix(stack + "_") else {
        throw APIError(at: "Name", "the name of a service of this stack begins with `\(stack)_`")
      }
      name = ServiceName(stack: stack, service: String(text.dropFirst(stack.count + 1)))
    }
    guard isValidName(name.service) else {
      throw APIError(at: "Name", "use 1 to 63 letters, digits, `-`, `_` or `.`, the first a letter or digit")
    }
    return name
  }

  /// The login in the header `X-Registry-Auth`; nil if it has none.
  static func login(_ request: APIRequest, for service: Service) throws(APIError) -> RegistryLogin? {
    guard let header = request.registryAuthentication, !header.isEmpty else { return nil }
    guard let bytes = Data(anyBase64: header), let json = JSON(parsing: ByteBuffer(bytes: bytes)) else {
      throw APIError(at: "X-Registry-Auth", "expected JSON in Base64")
    }
    guard json != .null else { return nil }
    let fields = try Schema.login.read(json, at: "X-Registry-Auth").dictionary
    let registry = ImageName(service.template.image).registry
    if let token = fields["identitytoken"] {
      return RegistryLogin(registry: registry, username: "", secret: token)
    }
    if let user = fields["username"], let password = fields["password"] {
      return RegistryLogin(registry: registry, username: user, secret: password)
    }
    guard let pair = Data(anyBase64: fields["auth"] ?? "") else { return nil }
    let parts = String(decoding: pair, as: UTF8.self).split(separator: ":", maxSplits: 1).map { String($0) }
    return parts.count == 2 ? RegistryLogin(registry: registry, username: parts[0], secret: parts[1]) : nil
  }

  // MARK: Services that are not deployed

  static let replacement = "Tercet provides this name, as the stack's x-databases or x-purger declares"

  private var schedulerID: String { id(.services, "swarm-cronjob") }

  /// The document for the ID of a service that was accepted and not deployed. `docker stack deploy
  /// --detach=false` waits for each ID that it got. No list has these, so `--prune` and `stack rm` skip them.
  func undeployedService(_ identifier: String) -> JSON? {
    let replaced = state.providedServices.first { id($0.name) == identifier }
    guard replaced != nil || identifier == schedulerID else { return nil }
    let specification: JSON = [
      "Name": replaced?.name.swarmName ?? "swarm-cronjob",
      "Mode": JSON(["Replicated": JSON(["Replicas": 0])]),
      "TaskTemplate": JSON(["ContainerSpec": JSON(["Image": ""])]),
    ]
    let status: JSON = ["State": "completed", "Message": "provided by Tercet"]
    return metadata(id: identifier).merging(["Spec": specification, "UpdateStatus": status])
  }
}
