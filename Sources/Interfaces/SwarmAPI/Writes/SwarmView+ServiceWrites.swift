internal import Cluster
internal import Foundation
internal import NIOCore
internal import NIOHTTP1

extension SwarmView {
  func createService(_ request: APIRequest, _ body: JSON?) throws(APIError) -> Write {
    let fields = try Fields(body, known: ServiceTranslation.keys)
    let name = try self.name(ofNew: fields)
    func created(_ edit: Edit?, id: String, _ warnings: [String]) -> Write {
      Write(edit: edit, status: .created, reply: ["ID": id, "Warnings": warnings], warnings: warnings)
    }
    guard !state.isReplaced(name) else {
      return created(nil, id: id(name), ["\(name.swarmName) is not deployed: \(Self.replacement)"])
    }
    guard !state.services.keys.contains(where: { $0.swarmName == name.swarmName }) else {
      throw APIError(
        .conflict, "name conflicts with an existing object: service \(name.swarmName) already exists")
    }
    var translation = ServiceTranslation(view: self, name: name, stored: nil)
    guard let service = try translation.read(fields) else {
      return created(nil, id: schedulerID, translation.warnings)
    }
    let login = try Self.login(request, for: service)
    let edit = Edit(.service(service, stack: name.stack, login: login, restarts: false))
    return created(edit, id: id(name), translation.warnings)
  }

  func update(_ known: NamedService, _ request: APIRequest, _ body: JSON?) throws(APIError) -> Write {
    let (name, stored) = (known.name, known.state.specification)
    let read = try version(in: request, of: "service", current: state.version(ofService: name))
    switch request.query["rollback"] ?? "" {
    case "", "none": break
    case "previous": return Write(edit: Edit(.rollBack(name), version: read), reply: ["Warnings": [String]()])
    default: throw APIError(.badRequest, "invalid rollback: use `previous` or `none`")
    }
    let fields = try Fields(body, known: ServiceTranslation.keys)
    guard (try fields.text("Name") ?? name.swarmName) == name.swarmName else {
      throw fields.error("Name", "a service cannot be renamed")
    }
    guard (try fields.dictionary("Labels")[Self.stackLabel] ?? name.stack) == name.stack else {
      throw fields.error("Labels", "\(Self.stackLabel) cannot change; a service stays in its stack")
    }
    var translation = ServiceTranslation(view: self, name: name, stored: stored)
    var reference = translation
    guard var new = try translation.read(fields) else {
      throw APIError(.badRequest, "swarm-cronjob is not deployed: Tercet runs the jobs; remove the service")
    }
    if let added = addedTraefikLabel(of: known, request), new.labels[added] == "true" {
      new.labels.removeAll { $0.name == added }
    }
    // A service from an earlier release may not pass today's checks. The request then replaces it.
    let original = try Fields(specification(of: known), known: ServiceTranslation.keys)
    let shown = try? reference.read(original)
    let service = shown.map { stored.merging(new, shown: $0) } ?? new
    // The counter is always shown as 0.
    let restarts = try Fields(fields["TaskTemplate"], known: nil).given("ForceUpdate") != nil
    var warnings = translation.warnings
    if restarts, new.template.imagePin == nil, let pin = service.template.imagePin {
      warnings.append(
        "the tasks restart on the pinned build \(pin.summary); for a newer one, send the image's digest, "
          + "or use --image with --with-registry-auth")
    }
    let login = try Self.login(request, for: service)
    return Write(
      edit: Edit(.service(service, stack: name.stack, login: login, restarts: restarts), version: read),
      reply: ["Warnings": warnings])
  }

  private func name(ofNew fields: Fields) throws(APIError) -> ServiceName {
    let text = try fields.text("Name") ?? "service-" + String(UInt32.random(in: 0...UInt32.max), radix: 36)
    var name = ServiceName(stack: ServiceName.standaloneStack, service: text)
    if let stack = try fields.dictionary("Labels")[Self.stackLabel] {
      guard isValidName(stack), stack != ServiceName.standaloneStack else {
        throw fields.error("Labels", "`\(stack.prefix(100))` is not a valid stack name")
      }
      guard text.hasPrefix(stack + "_") else {
        throw fields.error("Name", "the name of a service of this stack begins with `\(stack)_`")
      }
      name = ServiceName(stack: stack, service: String(text.dropFirst(stack.count + 1)))
    }
    guard isValidName(name.service) else {
      throw fields.error("Name", "use 1 to 63 letters, digits, `-`, `_` or `.`, the first a letter or digit")
    }
    return name
  }

  /// The login in the header `X-Registry-Auth`; nil if it has none.
  private static func login(_ request: APIRequest, for service: Service) throws(APIError) -> RegistryLogin? {
    guard let header = request.registryAuthentication, !header.isEmpty else { return nil }
    guard let bytes = Data(anyBase64: header), let json = JSON(parsing: ByteBuffer(bytes: bytes)) else {
      throw APIError(.badRequest, "X-Registry-Auth: expected JSON in Base64")
    }
    let fields = try Fields(
      json, at: "X-Registry-Auth", known: "username password auth email serveraddress identitytoken")
    let registry = ImageName(service.template.image).registry
    if let token = try fields.text("identitytoken") {
      return RegistryLogin(registry: registry, username: "", secret: token)
    }
    if let user = try fields.text("username"), let password = try fields.text("password") {
      return RegistryLogin(registry: registry, username: user, secret: password)
    }
    guard let pair = Data(anyBase64: try fields.text("auth") ?? "") else { return nil }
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
