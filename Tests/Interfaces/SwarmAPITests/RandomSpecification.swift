import Raft

@testable import SwarmAPI

/// Draws a `ServiceSpec` in the form in which Swarm returns it. Each value that a reader must not see has `hunter2`.
struct RandomSpecification {
  private static let texts = [
    "", "plain", "a b", "$HOME ${A:-b} $$", "ü\u{2028}🐘", "0644", "null", "a=b", "\"\\\n: #",
  ]

  private var generator: SplitMix64
  /// The IDs of the networks `n0` and `n1`, of the secret `key` and of the config `page`.
  private let ids: [String: String]

  init(seed: UInt64, ids: [String: String]) {
    generator = SplitMix64(seed: seed)
    self.ids = ids
  }

  private mutating func pick<Value>(_ values: Value...) -> Value { pick(from: values) }

  private mutating func pick<Value>(from values: [Value]) -> Value {
    values[Int.random(in: values.indices, using: &generator)]
  }

  /// One of the values, or none.
  private mutating func maybe(_ values: any JSONConvertible...) -> JSON? {
    pick(true, false) ? pick(from: values).json : nil
  }

  /// Some of the values in a random order; nil for none.
  private mutating func subset(_ values: [any JSONConvertible]) -> JSON? {
    let chosen = values.shuffled(using: &generator).prefix(pick(from: Array(0...values.count)))
    return chosen.isEmpty ? nil : .array(chosen.map(\.json))
  }

  private mutating func labels() -> JSON {
    var labels: JSON = [:]
    for name in ["team", "x-note", "a.b/c", "<<"] { labels[name] = maybe(pick(from: Self.texts)) }
    return labels
  }

  private mutating func someLabels() -> JSON? {
    let labels = labels()
    return labels.members.isEmpty ? nil : labels
  }

  mutating func service(named name: String) -> JSON {
    var service: JSON = ["Name": name]
    service["Labels"] = labels()
    service["TaskTemplate"] = task()
    let replicas = pick(0, 1, 3)
    service["Mode"] = pick(
      JSON(["Replicated": JSON(["Replicas": replicas])]), JSON(["Global": JSON([:])]),
      JSON(["GlobalJob": JSON([:])]),
      JSON(["ReplicatedJob": JSON(["MaxConcurrent": replicas + 1, "TotalCompletions": replicas])]))
    for key in ["UpdateConfig", "RollbackConfig"] { service[key] = maybe(policy()) }
    var endpoint: JSON = ["Mode": pick("vip", "dnsrr")]
    endpoint["Ports"] = subset([
      JSON(["Protocol": "tcp", "TargetPort": 80, "PublishMode": "ingress"]),
      JSON(["Name": "dns", "Protocol": "udp", "TargetPort": 53, "PublishedPort": 5353, "PublishMode": "host"]
      ),
      JSON(["Protocol": "tcp", "TargetPort": 81, "PublishedPort": 8081, "PublishMode": "ingress"]),
    ])
    service["EndpointSpec"] = maybe(endpoint)
    return service
  }

  private mutating func policy() -> JSON {
    var policy: JSON = ["Parallelism": pick(0, 2), "FailureAction": pick("pause", "continue")]
    policy["Order"] = pick("stop-first", "start-first").json
    policy["MaxFailureRatio"] = pick(JSON.integer(0), .number(0.3), .number(0.12345), .integer(1))
    policy["Delay"] = maybe(1, 1_500_000_000)
    policy["Monitor"] = maybe(7, 60_000_000_000)
    return policy
  }

  private mutating func task() -> JSON {
    var task: JSON = ["Runtime": "container", "ForceUpdate": pick(0, 1, 7)]
    task["ContainerSpec"] = container()
    var resources: JSON = [:]
    resources["Limits"] = maybe(
      JSON([:]), JSON(["NanoCPUs": 1_250_000_001, "MemoryBytes": 1 << 30, "Pids": 9]))
    resources["Reservations"] = maybe(JSON([:]), JSON(["NanoCPUs": 1, "MemoryBytes": 12_345]))
    task["Resources"] = maybe(resources)
    var restart: JSON = ["Condition": pick("any", "none", "on-failure"), "MaxAttempts": pick(0, 4)]
    restart["Delay"] = maybe(0, 3)
    restart["Window"] = maybe(0, 120_000_000_000)
    task["RestartPolicy"] = maybe(restart)
    var placement: JSON = [:]
    placement["Constraints"] = subset(["node.role==manager", "node.labels.rack != b", "engine.labels.a == 1"])
    placement["Preferences"] = subset([JSON(["Spread": JSON(["SpreadDescriptor": "node.labels.rack"])])])
    placement["Platforms"] = subset([JSON(["Architecture": "amd64", "OS": "linux"])])
    placement["MaxReplicas"] = maybe(2)
    task["Placement"] = maybe(placement)
    task["Networks"] = subset([
      JSON(["Target": ids["n0"]]),
      JSON(["Target": ids["n1"], "Aliases": ["z", "y"], "DriverOpts": ["token": "hunter2-net"]]),
    ])
    task["LogDriver"] = maybe(
      JSON(["Name": "local"]), JSON(["Options": ["max-size": "1m"]]),
      JSON(["Name": "splunk", "Options": ["splunk-token": "hunter2-log"]]))
    return task
  }

  private mutating func container() -> JSON {
    let digest = "@sha256:" + String(repeating: pick("a", "b"), count: 64)
    var container: JSON = ["Isolation": "default"]
    container["Image"] = (pick("web", "web:2", "r.example:5000/web:latest") + pick("", digest)).json
    container["Labels"] = someLabels()
    let text = pick(from: Self.texts)
    container["Command"] = subset(["sh", text])
    container["Args"] = subset(["--password=hunter2-arg", "postgres://u:hunter2-url@db", text])
    container["Env"] = subset([
      "Z=hunter2-env", "A=\(text)", "A=hunter2-twice", "hunter2_unset", "N={{.Task.Slot}}",
    ])
    container["Hostname"] = maybe("h-{{.Node.ID}}")
    container["Dir"] = maybe("/srv/../x")
    container["User"] = maybe("1:2")
    container["Groups"] = subset(["7", "adm"])
    container["Init"] = maybe(true, false)
    container["StopSignal"] = maybe("quit", "SIGTERM")
    container["StopGracePeriod"] = maybe(0, 10_000_000_000, 1)
    for key in ["TTY", "OpenStdin", "ReadOnly"] { container[key] = maybe(true) }
    var privileges: JSON = ["CredentialSpec": JSON.null, "SELinuxContext": JSON.null]
    privileges["NoNewPrivileges"] = maybe(true, false)
    container["Privileges"] = maybe(privileges)
    container["Mounts"] = mounts()
    container["Healthcheck"] = maybe(
      JSON(["Test": ["NONE"]]), JSON(["Retries": 2, "StartInterval": 1_000_000]),
      JSON(["Test": ["CMD-SHELL", "check --token hunter2-check"], "Interval": 2_000_000]))
    container["Hosts"] = subset(["192.0.2.1 b a", "::1 six"])
    container["DNSConfig"] = maybe(
      JSON([:]),
      JSON(["Nameservers": ["192.0.2.9", "192.0.2.1"], "Search": ["example"], "Options": ["ndots:2"]]))
    for (field, name) in [("Secret", "key"), ("Config", "page")] {
      let file: JSON = [
        "Name": pick(name, "/etc/./" + name), "UID": pick("0", "33"), "GID": "0", "Mode": pick(0, 292),
      ]
      let id = ids[name] ?? ""
      container[field + "s"] = subset([
        JSON.object(["File": file, field + "ID": id.json, field + "Name": name.json])
      ])
    }
    container["Sysctls"] = maybe(["net.core.somaxconn": "0100"])
    container["CapabilityAdd"] = subset(["CAP_NET_ADMIN", "chown"])
    container["CapabilityDrop"] = subset(["ALL", "CAP_KILL"])
    container["Ulimits"] = subset([
      JSON(["Name": "nofile", "Soft": 1, "Hard": 2]), JSON(["Name": "core", "Soft": 0, "Hard": -1]),
    ])
    container["OomScoreAdj"] = maybe(5, -5)
    return container
  }

  private mutating func mounts() -> JSON? {
    let driver: JSON = ["Name": "nfs", "Options": ["o": "password=hunter2-volume"]]
    var options: JSON = ["DriverConfig": driver, "NoCopy": true]
    options["Labels"] = someLabels()
    return subset([
      JSON(["Type": "volume", "Target": "/anonymous"]),
      JSON(["Type": "volume", "Source": "data", "Target": "/data/", "VolumeOptions": options]),
      JSON([
        "Type": "bind", "Source": "/etc", "Target": "/host", "BindOptions": JSON(["Propagation": "private"]),
      ]),
      JSON([
        "Type": "tmpfs", "Target": "/t", "ReadOnly": true,
        "TmpfsOptions": JSON(["SizeBytes": 9, "Mode": 448]),
      ]),
    ])
  }
}
