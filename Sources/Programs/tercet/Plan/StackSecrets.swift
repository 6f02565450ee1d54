import APIClient
import APIDocuments
import Cluster

/// A stack file's secrets and configs beside those that the cluster has.
struct StackSecrets {
  /// More content than this is uploaded ahead of the deploy: a log entry holds 2 MiB.
  private static let inlineBytes = 512 << 10

  private let stack: Stack
  private let known: [SecretID: SecretList.Entry]

  init(of stack: Stack, known: SecretList) {
    self.stack = stack
    self.known = Dictionary(known.secrets.map { ($0.id, $0) }) { first, _ in first }
  }

  /// Asks the cluster only if the file or the deployed stack has secrets.
  init(of stack: Stack, deployed: Stack? = nil, _ client: OperatorClient) async throws {
    let isNeeded = stack.hasSecrets || deployed?.hasSecrets == true
    self.init(
      of: stack, known: isNeeded ? try await client.secrets() : SecretList(secrets: []))
  }

  /// The reasons why the stack cannot be deployed now: warnings for `plan`, errors for `deploy`.
  var obstacles: [String] {
    let versioned = Set(mounts.filter { $0.version != nil }.map(\.id))
    let missing = stack.externalSecrets.filter { known[$0] == nil && !versioned.contains($0) }.map {
      "the external \($0) does not exist; create it with `tercet \($0.kind.rawValue) create \($0.name) FILE`"
    }
    let taken = (stack.secrets ?? []).compactMap { secret -> String? in
      guard let entry = known[secret.id], entry.stack != stack.name, entry.version != secret.version else {
        return nil
      }
      return "\(secret.id) exists with other content; declare it `external`, or give it another name"
    }
    return missing + taken
  }

  private var mounts: [SecretMount] { stack.services.flatMap { $0.template.secrets ?? [] } }

  /// The stack as the cluster would store it, to compare with the deployed one.
  var resolved: Stack { stack.resolvingSecretVersions { known[$0]?.version } }

  /// The changed contents that do not fit into the deploy's own entry. The small ones go first, because passwords and
  /// certificates are small, and a plan can check only the contents that it sends.
  private var uploadedAhead: Set<SecretID> {
    let sizes = (stack.secrets ?? []).filter { known[$0.id]?.version != $0.version }.map {
      (id: $0.id, bytes: $0.content?.bytes.count ?? 0)
    }
    var room = Self.inlineBytes
    var ahead: Set<SecretID> = []
    for secret in sizes.sorted(by: { ($0.bytes, $0.id) < ($1.bytes, $1.id) }) {
      room -= secret.bytes
      if room < 0 { ahead.insert(secret.id) }
    }
    return ahead
  }

  /// Whether `planned` has the real content of every secret that changes. Configs do not count.
  var isPlannedInFull: Bool { obstacles.isEmpty && !uploadedAhead.contains { $0.kind == .secret } }

  /// The stack for the forecast: the one that `upload` returns, with a placeholder for each content that it
  /// uploads. With obstacles the forecast gets no secrets, and checks the rest.
  var planned: Stack {
    var result = stack
    guard !obstacles.isEmpty else {
      let ahead = uploadedAhead
      result.secrets = stack.secrets?.map { secret in
        guard known[secret.id]?.version != secret.version else {
          return SecretDefinition(secret.id, version: secret.version, content: nil)
        }
        return ahead.contains(secret.id) ? secret.placeholder : secret
      }
      return result
    }
    result.secrets = nil
    result.certificates = nil
    for place in result.services.indices {
      result.services[place].template.secrets = nil
      result.services[place].endpoint?.routeTLS = nil
      result.services[place].endpoint?.routeOptions?.unavailablePage = nil
      // The forecast would take a password that is left out for one that the file removes.
      if let id = result.services[place].routeOptions?.passwordSecret, known[id] == nil {
        result.services[place].endpoint?.routeOptions?.password = nil
      }
    }
    for place in result.databases.indices { result.databases[place].replaceSecretsByPlaceholders() }
    for place in (result.volumes ?? []).indices { result.volumes?[place].replaceSecretsByPlaceholders() }
    return result
  }

  var changes: [Plan.Change] {
    let desired = stack.secrets ?? []
    let changed = desired.filter { known[$0.id]?.version != $0.version }.map {
      change($0.id, known[$0.id] == nil ? .add : .change)
    }
    let kept = Set(desired.map(\.id) + stack.certificateFiles)
    let removed = known.values.filter { $0.stack == stack.name && !kept.contains($0.id) }.map(\.id).sorted()
    return changed + removed.map { change($0, .remove) }
  }

  private func change(_ id: SecretID, _ action: Plan.Action) -> Plan.Change {
    let services = (known[id]?.services ?? []).filter { !$0.hasPrefix(stack.name + "/") }
    let databases = (known[id]?.databases ?? []).filter { name in
      !stack.databases.contains { $0.name == name }
    }
    let others = services + databases.map { "database \($0)" }
    let effect =
      "its content has changed"
      + (others.isEmpty ? "" : "; it also updates \(others.joined(separator: ", "))")
    return Plan.Change(
      kind: id.kind == .secret ? .secret : .config, name: id.name, action: action, keys: [],
      effect: action == .change ? effect : nil)
  }

  /// Returns the stack to submit, after uploading contents that are too large to go with it.
  ///
  /// - Throws: `CommandFailure` if there are obstacles.
  func upload(with uploads: inout SecretUploads) async throws -> Stack {
    guard obstacles.isEmpty else {
      throw CommandFailure(.error, "nothing was changed: " + obstacles.joined(separator: "\n"))
    }
    var result = stack
    let ahead = uploadedAhead
    for (place, secret) in (stack.secrets ?? []).enumerated() {
      if known[secret.id]?.version == secret.version {
        result.secrets?[place].content = nil
      } else if ahead.contains(secret.id) {
        try await uploads.add(secret)
        result.secrets?[place].content = nil
      }
    }
    return result
  }
}

extension SecretMount {
  /// The version is compared and never shown.
  var attribute: Attribute {
    let owner = user == 0 && group == 0 ? "" : ", owner \(user):\(group)"
    let permissions = mode == 0o444 ? "" : ", mode 0\(String(mode, radix: 8))"
    var attribute = Attribute("\(id.kind.rawValue)s.\(target)", id.name + owner + permissions)
    attribute.version = version
    return attribute
  }
}
