/// Something outside its own containers that a part of a stack reaches or changes. Roles are defined over these.
package enum StackEffect: Hashable, Sendable {
  case volume(VolumeName, isWritable: Bool)
  /// The volume's files go into the stack's database, and all stacks that mount the name get them from there.
  case sharesVolume(VolumeName)
  case network(String)
  /// The network is `internal`, for the containers of all stacks.
  case isolatesNetwork(String)
  /// The stack's containers or its deployer get the content.
  case readsSecret(SecretID)
  /// Tercet uses the content on the stack's behalf, and does not give it out.
  case usesSecret(SecretID)
  /// One container gets the content, and the deployer does not: that of a job that follows the ingress.
  case lendsSecret(SecretID)
  case definesSecret(SecretID)
  case startsBackup(database: String)
  /// A way from a container to its host, such as `cap_add`.
  case hostPrivilege(String)
  /// Postgres runs on the host, and its parameters can name commands.
  case parameters(database: String, [Setting])
  /// The superuser runs an extension's script and makes the roles, which have their passwords here.
  case databaseSetup(database: String, [DatabaseExtension], [DatabaseRole])
  /// A database's backup settings, with the values that come from secrets. A backup writes to a path of the
  /// host, or to any server.
  case backup(database: String, BackupSettings?)
  /// A volume's backup settings, as in `backup`. The backup also reads the volume, whichever stack's that is.
  case volumeBackup(VolumeSpecification)
  /// The health of the service's tasks decides whether load balancers use their zone.
  case cache(service: String, port: String)
  /// The stack's containers may add purges to the cluster's queue.
  case purger
  /// The stack's containers may change the whole cluster through the Swarm API.
  case writesSwarmAPI
  /// A node takes these addresses on its own network.
  case ingress(Ingress)
  /// A certificate, with the versions of its secrets. Every node vouches for its domains, whichever stack
  /// serves them, and a manager connects to the servers that it names.
  case certificate(CertificateSpecification, versions: [String?])
  /// The stack gets the visitors of a host, which no other stack can then have.
  case route(host: String, RouteTLS)
  /// The stack brings an ACME account, for which every node would answer challenges.
  case importsCertificate
  /// Managers request this URL, which names a loopback or link-local address.
  case localRequest(url: String)
  /// A `tercet.` label that `ServiceLabel` lacks.
  case unknownLabel(Setting)
}

/// The name of a volume after its placeholders are filled in.
package struct VolumeName: Hashable, Sendable, CustomStringConvertible {
  /// The whole name, or the beginning that the names of all tasks share.
  package let prefix: String
  /// The pattern, which is empty unless the name differs by task or node. Then it has the text as written,
  /// and one task's name.
  private let pattern: [String]

  package init(_ name: String) {
    prefix = name
    pattern = []
  }

  package init(prefix: String, source: String, sample: String) {
    self.prefix = prefix
    pattern = [source, sample]
  }

  package var isPattern: Bool { !pattern.isEmpty }
  package var description: String { pattern.first ?? prefix }
}
