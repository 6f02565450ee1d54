internal import Cluster
internal import Foundation

extension SwarmView {
  /// A service that was rolled back may mount an earlier version. That has its own ID, so that writing the
  /// service back keeps the version, while `docker stack deploy` names the current one.
  func id(_ secret: SecretID, isCurrent: Bool = true) -> String {
    id(secret.kind == .secret ? .secrets : .configs, secret.name + (isCurrent ? "" : "/earlier"))
  }

  private func all(_ kind: SecretID.Kind) -> [StoredSecret] {
    state.secrets.values.filter { $0.id.kind == kind && $0.current != nil }
  }

  func secret(_ text: String, _ kind: SecretID.Kind) throws(APIError) -> StoredSecret {
    // `docker stack deploy` asks by name whether one exists, and a short name may be the start of another's ID.
    let candidates = all(kind).filter { $0.id.name == text || text.count >= 12 }
    return try find(text, in: kind == .secret ? .secrets : .configs, candidates) { (id($0.id), $0.id.name) }
  }

  func secrets(_ kind: SecretID.Kind, _ request: APIRequest) throws(APIError) -> [JSON] {
    let filters = try Filters(request, allowed: ["id", "label", "name", "names"])
    return all(kind).filter { secret in
      let name = secret.id.name
      guard filters.accepts("name", prefixOf: name), filters.accepts("names", where: { $0 == name }) else {
        return false
      }
      return filters.accepts("id", prefixOf: id(secret.id))
        && filters.accepts("label", labels: labels(of: secret))
    }.map { document(secret: $0) }
  }

  /// A secret's content is never shown, and a config's only to a client that may write.
  func document(secret: StoredSecret) -> JSON {
    var content: String?
    if secret.id.kind == .config, mayWrite(to: secret.stack), let stored = secret.content(of: secret.current)
    {
      content = Data(stored.bytes).base64EncodedString()
    }
    let time = Self.timestamp(milliseconds: secret.updatedMilliseconds)
    let specification: JSON = [
      "Name": secret.id.name, "Labels": labels(of: secret), "Data": content,
      "Templating": secret.isTemplate ? JSON(["Name": "golang"]) : nil,
    ]
    return metadata(id: id(secret.id), version: state.version(ofSecret: secret.id))
      .merging(["CreatedAt": time, "UpdatedAt": time, "Spec": specification]).merging(
        times(of: .secret(secret.id)))
  }

  /// `docker stack rm` removes what has the stack's label, so a secret that outlives the services lacks it.
  func labels(of secret: StoredSecret) -> [String: String] {
    var labels = state.labels(ofSecret: secret.id).dictionary
    let isOfCertificate = state.certificates.values.contains {
      $0.files.contains(secret.id) || $0.specification.usedSecrets.contains(secret.id)
    }
    if !isOfCertificate, state.databases.using(secret.id).isEmpty, state.volumes.using(secret.id).isEmpty {
      labels[Self.stackLabel] = secret.stack
    }
    return labels
  }

  /// The `Secrets` or `Configs` of a container, without their IDs.
  func references(_ kind: SecretID.Kind, of template: TaskTemplate) -> [JSON] {
    (template.secrets ?? []).filter { $0.id.kind == kind }.map { mount -> JSON in
      let file: JSON = [
        "Name": mount.target, "UID": String(mount.user), "GID": String(mount.group), "Mode": mount.mode,
      ]
      return .object(["File": file, kind.field + "Name": .string(mount.id.name)])
    }
  }

  /// The IDs tell whether the mounted versions are the current ones, which can change after a service was written.
  func addSecretIDs(to container: inout JSON, of template: TaskTemplate) {
    let versions = Dictionary((template.secrets ?? []).map { ($0.id, $0.version) }) { first, _ in first }
    for kind in [SecretID.Kind.secret, .config] {
      container[kind.field + "s"]?.updateItems { reference in
        let secret = SecretID(kind, reference[kind.field + "Name"]?.text ?? "")
        let version = versions[secret, default: nil]
        let isCurrent = version == nil || version == state.secrets[secret]?.current
        reference[kind.field + "ID"] = .string(id(secret, isCurrent: isCurrent))
      }
    }
  }
}

extension StoredSecret {
  var isTemplate: Bool { current?.hasSuffix(SecretDefinition.templateSuffix) == true }
}
