import Cluster
import Manager

// MARK: Secrets

extension ClusterSimulation {
  /// Each release after the first gives the web service a secret whose content is the image's name.
  func addingSecret(to stack: Stack, image: String) -> Stack {
    guard image != "shop:1",
      let web = stack.services.firstIndex(where: { $0.name == ExampleStack.web.service })
    else { return stack }
    let id = SecretID(.secret, "example_release")
    var stack = stack
    stack.secrets = [SecretDefinition(id, version: image, content: SecretContent(Array(image.utf8)))]
    stack.services[web].template.secrets = [SecretMount(id, target: "/run/secrets/release")]
    return stack
  }

  mutating func checkSecrets(of launch: TaskLaunch) {
    noteListener(of: launch)
    // A certificate has two files.
    if issuer != nil, launch.template.secrets?.count == 2 { return checkCertificate(of: launch) }
    let expected: [String?] = (launch.template.secrets ?? []).map { _ in launch.template.image }
    guard launch.secrets.map(\.content.text) != expected else { return }
    violate(.secretsMatchRevision, "\(launch.task.containerName) starts without the secret of its revision")
  }
}
