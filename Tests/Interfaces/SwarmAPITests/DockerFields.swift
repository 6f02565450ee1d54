/// Every field of the objects that Docker's API 1.56 lets a client write. A line has the field's treatment, its path,
/// and a value that differs from that in `example`. A path leads through the first element of a list, or the numbered one.
///
/// The treatments are `+` for honoured, `0` for without effect, and `-` for refused by name.
struct DockerFields: Sendable, CustomStringConvertible {
  /// The name of its collection.
  let description: String
  let example: String
  let table: String

  static let all = [services, secrets, configs, networks, nodes]

  static let services = DockerFields(
    description: "services",
    example: """
      {"Name":"svc","TaskTemplate":{"Networks":[{"Target":"public"}],"ContainerSpec":{"Image":"web",
      "Mounts":[{"Type":"volume","Source":"v","Target":"/v"},{"Type":"bind","Source":"/b","Target":"/b"},
      {"Type":"tmpfs","Target":"/t"}],"Ulimits":[{"Name":"nofile","Soft":1,"Hard":5}],
      "Secrets":[{"SecretName":"one","File":{"Name":"s"}},{"SecretID":"one","File":{"Name":"t"}}],
      "Configs":[{"ConfigName":"one","File":{"Name":"c"}},{"ConfigID":"one","File":{"Name":"d"}}]}},
      "EndpointSpec":{"Ports":[{"TargetPort":80}]}}
      """,
    table: [service, task, container].joined(separator: "\n"))

  private static let service = """
    + Name "other"
    + Labels {"a":"b"}
    + Mode.Replicated.Replicas 3
    + Mode.Global {}
    + Mode.ReplicatedJob.MaxConcurrent 2
    + Mode.ReplicatedJob.TotalCompletions 2
    + Mode.GlobalJob {}
    \(policy("UpdateConfig"))
    \(policy("RollbackConfig"))
    + EndpointSpec.Mode "dnsrr"
    0 EndpointSpec.Ports[].Name "http"
    + EndpointSpec.Ports[].Protocol "udp"
    + EndpointSpec.Ports[].TargetPort 81
    + EndpointSpec.Ports[].PublishedPort 8080
    + EndpointSpec.Ports[].PublishMode "host"
    """

  private static func policy(_ name: String) -> String {
    """
    + \(name).Parallelism 2
    + \(name).Delay 1000
    + \(name).FailureAction "continue"
    + \(name).Monitor 1000
    + \(name).MaxFailureRatio 0.5
    + \(name).Order "start-first"
    """
  }

  private static let task = """
    - PluginSpec {"Name":"p"}
    - NetworkAttachmentSpec {"ContainerID":"c"}
    + Resources.Limits.NanoCPUs 500000000
    + Resources.Limits.MemoryBytes 1000000000
    + Resources.Limits.Pids 9
    + Resources.Reservations.NanoCPUs 1
    + Resources.Reservations.MemoryBytes 1
    - Resources.Reservations.GenericResources [{"DiscreteResourceSpec":{"Kind":"gpu","Value":1}}]
    - Resources.SwapBytes 0
    - Resources.MemorySwappiness 0
    + RestartPolicy.Condition "none"
    + RestartPolicy.Delay 0
    + RestartPolicy.MaxAttempts 2
    + RestartPolicy.Window 1000
    + Placement.Constraints ["node.hostname==a"]
    + Placement.Preferences[].Spread.SpreadDescriptor "node.labels.rack"
    + Placement.MaxReplicas 1
    0 Placement.Platforms [{"Architecture":"amd64","OS":"linux"}]
    + ForceUpdate 1
    - Runtime "plugin"
    + Networks[].Target "shop_inner"
    + Networks[].Aliases ["www"]
    0 Networks[].DriverOpts {"a":"b"}
    + LogDriver.Name "local"
    + LogDriver.Options {"max-size":"1m"}
    """.below("TaskTemplate")

  private static let container = """
    + Image "web:2"
    + Labels {"a":"b"}
    + Command ["sh"]
    + Args ["-c"]
    + Hostname "h"
    + Env ["A=1"]
    + Dir "/srv"
    + User "1"
    + Groups ["2"]
    - Privileges.CredentialSpec {"File":"f"}
    - Privileges.SELinuxContext {"Disable":true}
    - Privileges.Seccomp {"Mode":"unconfined"}
    - Privileges.AppArmor {"Mode":"disabled"}
    + Privileges.NoNewPrivileges true
    + TTY true
    + OpenStdin true
    + ReadOnly true
    + Mounts[1].Type "tmpfs"
    + Mounts[].Source "w"
    + Mounts[].Target "/w"
    + Mounts[].ReadOnly true
    0 Mounts[].Consistency "cached"
    + Mounts[1].BindOptions.Propagation "rslave"
    - Mounts[1].BindOptions.NonRecursive true
    - Mounts[1].BindOptions.CreateMountpoint true
    - Mounts[1].BindOptions.ReadOnlyNonRecursive true
    - Mounts[1].BindOptions.ReadOnlyForceRecursive true
    + Mounts[].VolumeOptions.NoCopy true
    + Mounts[].VolumeOptions.Labels {"a":"b"}
    + Mounts[].VolumeOptions.DriverConfig.Name "nfs"
    + Mounts[].VolumeOptions.DriverConfig.Options {"size":"1g"}
    - Mounts[].VolumeOptions.Subpath "s"
    - Mounts[].ImageOptions {"Subpath":"s"}
    + Mounts[2].TmpfsOptions.SizeBytes 4096
    + Mounts[2].TmpfsOptions.Mode 448
    - Mounts[2].TmpfsOptions.Options [["noexec"]]
    + StopSignal "SIGQUIT"
    + StopGracePeriod 0
    + Healthcheck.Test ["NONE"]
    + Healthcheck.Interval 1000000
    + Healthcheck.Timeout 1000000
    + Healthcheck.Retries 2
    + Healthcheck.StartPeriod 1000000
    0 Healthcheck.StartInterval 1000000
    + Hosts ["192.0.2.1 h"]
    + DNSConfig.Nameservers ["192.0.2.1"]
    + DNSConfig.Search ["example"]
    + DNSConfig.Options ["rotate"]
    \(references("Secret"))
    \(references("Config"))
    + OomScoreAdj 5
    - Isolation "hyperv"
    + Init false
    + Sysctls {"net.core.somaxconn":"9"}
    + CapabilityAdd ["CAP_CHOWN"]
    + CapabilityDrop ["ALL"]
    + Ulimits[].Name "core"
    + Ulimits[].Soft 2
    + Ulimits[].Hard 2
    """.below("TaskTemplate.ContainerSpec")

  private static func references(_ kind: String) -> String {
    """
    + \(kind)s[].File.Name "x"
    + \(kind)s[].File.UID "1"
    + \(kind)s[].File.GID "1"
    + \(kind)s[].File.Mode 256
    - \(kind)s[].Runtime {}
    + \(kind)s[1].\(kind)ID "two"
    + \(kind)s[].\(kind)Name "two"
    """
  }

  static let secrets = DockerFields(
    description: "secrets", example: #"{"Name":"new","Data":"cwo="}"#,
    table: """
      + Name "other"
      + Labels {"a":"b"}
      + Data "dAo="
      - Driver {"Name":"vault"}
      + Templating.Name "golang"
      - Templating.Options {"a":"b"}
      """)

  static let configs = DockerFields(description: "configs", example: secrets.example, table: secrets.table)

  static let networks = DockerFields(
    description: "networks", example: #"{"Name":"new","Driver":"overlay","Scope":"swarm"}"#,
    table: """
      + Name "other"
      0 CheckDuplicate true
      - Driver "macvlan"
      - Scope "local"
      + Internal true
      0 Attachable true
      - Ingress true
      - ConfigOnly true
      - ConfigFrom {"Network":"n"}
      0 IPAM.Driver "other"
      0 IPAM.Config [{"Subnet":"10.9.0.0/24","IPRange":"10.9.0.0/25","Gateway":"10.9.0.1"}]
      0 IPAM.Options {"a":"b"}
      0 EnableIPv4 false
      0 EnableIPv6 true
      0 Options {"com.docker.network.driver.mtu":"1400"}
      + Labels {"a":"b"}
      """)

  static let nodes = DockerFields(
    description: "nodes", example: #"{"Labels":{"rack":"a"}}"#,
    table: """
      - Name "other"
      + Labels {"rack":"a","disk":"ssd"}
      - Role "worker"
      + Availability "drain"
      """)
}

extension String {
  fileprivate func below(_ path: String) -> String {
    split(separator: "\n").map { "\($0.prefix(2))\(path).\($0.dropFirst(2))" }.joined(separator: "\n")
  }
}
