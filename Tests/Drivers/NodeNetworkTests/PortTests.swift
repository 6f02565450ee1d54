import Cluster
import NodeNetwork
import TestTraits
import Testing

@Suite("Ports in the packet filter", .serialized, .needs("root and the network tools"), .timed(.servers))
struct PortTests {
  private func connects(_ client: Container, to address: IPAddress, _ port: Int) async throws -> Bool {
    let (succeeded, output) = try await attempt(
      "LC_ALL=C timeout 20 \(client.enter) bash -c 'exec 3<>/dev/tcp/\(address)/\(port)'")
    #expect(succeeded || output.contains("refused"), "\(output)")
    return succeeded
  }

  @Test("a service address refuses a port until a task listens, and all ports without a task")
  func refusal() async throws {
    try await Machine.run {
      var site = try Site()
      try site.deploy("shop", [service("web"), service("db")])
      try await site.apply()
      let web = try await site.start("shop", "web")
      let db = try await site.start("shop", "db")
      let address = try site.address(of: "shop", "db")
      site.driver = Site.newDriver()
      try await site.apply()
      try await servePage(at: "0.0.0.0:\(ClusterNetwork.proxyPort)")
      for client in [web, db] { #expect(try await !connects(client, to: address, 5432)) }

      // Only the proxy has the page.
      try await shell("\(db.enter) busybox httpd -p 5432 -h /run/work </dev/null &>/dev/null")
      for client in [db, web] { #expect(try await client.fetches(from: address, port: 5432)) }
      #expect(try await !connects(web, to: address, 5433))

      let tasks = site.state.tasks(of: ServiceName(stack: "shop", service: "db")).map(\.id)
      try site.commit(.assign(remove: tasks, add: []))
      let state = site.state
      let plan = state.networkPlan(for: "a") { task, _ in state.tasks.has(task) }
      #expect(await site.driver.perform(plan) == .done)
      #expect(try await !connects(web, to: address, 5432))
    }
  }

  @Test("a silent task does not keep impatient clients from the proxy, and a port in use is not checked")
  func silence() async throws {
    try await Machine.run {
      var site = try Site()
      try site.deploy("shop", [service("web"), service("db")])
      try await site.apply()
      let web = try await site.start("shop", "web")
      let address = try site.address(of: "shop", "db")
      try await servePage(at: "0.0.0.0:\(ClusterNetwork.proxyPort)")
      let fetch = "\(web.enter) curl --silent --noproxy '*' --connect-timeout 0.4 http://\(address)/"
      #expect(try await !attempt(fetch).succeeded)
      #expect(try await attempt(fetch).output == "page")
      try await shell("nft flush set inet tercet asked")
      #expect(try await attempt(fetch).output == "page")
    }
  }

  @Test("a published UDP port leads from another machine to the task, past Docker's forward policy")
  func datagrams() async throws {
    try await Machine.run {
      var site = try Site()
      let dns = service("dns") { $0.ports = [Port(target: 53, published: 5353, transport: .udp)] }
      try site.deploy("shop", [dns])
      try await site.apply()
      try await Neighbour.start()
      let task = try await site.start("shop", "dns")
      try await shell(
        """
        iptables -P FORWARD DROP
        iptables -A FORWARD -j DOCKER-USER
        cat >/etc/unbound/task.conf <<END
        server:
          interface: \(task.address)
          access-control: 0.0.0.0/0 allow
          chroot: ""
          pidfile: ""
          module-config: iterator
          local-zone: . static
          local-data: "name. A 192.0.2.1"
        END
        \(task.enter) unbound -c /etc/unbound/task.conf </dev/null &>/dev/null
        """)
      for prefix in [Neighbour.enter, ""] {
        let answer = try await shell("\(prefix) busybox nslookup -type=A name. \(Machine.address):5353")
        #expect(answer.contains("192.0.2.1"))
      }
    }
  }
}
