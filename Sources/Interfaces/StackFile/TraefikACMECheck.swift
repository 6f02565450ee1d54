internal import Cluster

/// Warns about a Traefik that orders certificates itself. Its replicas share no ACME state.
enum TraefikACMECheck {
  static func check(_ service: Service, at field: Field) {
    let template = service.template
    let words = (template.entrypoint ?? []) + (template.command ?? [])
    // `--certificatesresolvers.NAME.acme.KEY=VALUE`, or TRAEFIK_CERTIFICATESRESOLVERS_NAME_ACME_KEY.
    let options =
      words.flatMap { $0.split(separator: " ") }.map { $0.lowercased().assignment.name }
      + template.environment.map { $0.name.lowercased().replacing("_", with: ".") }
    let acme = options.filter { $0.contains("certificatesresolvers.") && $0.contains(".acme.") }
    guard !acme.isEmpty else { return }
    let reason: String
    if service.mode != .replicated(1) {
      let reachesOneReplica = acme.contains { $0.contains(".tlschallenge") || $0.contains(".httpchallenge") }
      guard reachesOneReplica else { return }
      reason = "the issuer's challenge may reach a replica that did not place the order"
    } else if template.mounts.contains(where: { !$0.isReadOnly && !$0.source.hasSuffix(".sock") }) {
      reason = "its only replica keeps the certificates on one node"
    } else {
      reason = "its only replica loses the certificates with its container"
    }
    field.keyElement.warning(
      "Traefik's own ACME will not survive the loss of a zone: \(reason)",
      remedy: "let the cluster order them with `x-certificates`; see certificates.md in the manual")
  }
}
