import Cluster
import Eventually
import Foundation
import LoadBalancer
import Testing

extension HostRouteTests {
  @Test("certificates arrive, change and leave without a reload, and only root can read them")
  func renewal() async throws {
    try await withSite { node, task in
      node.frontends.append(.init("other", routes: ["a.test", "b.test"], to: [task]))
      try await node.apply()
      let worker = try await node.balancer.traffic().process
      let client = try await HTTP2Connection(node.routing.gateway, name: "example.org")
      #expect(try await node.subject(for: "a.test") == nil)
      // A certificate serves its hosts, whichever names it has.
      node.certificates.append(try await .make("example.org", for: ["a.test", "b.test"]))
      try await node.apply()
      #expect(try await node.subject(for: "b.test") == "example.org")
      #expect(try await node.subject(for: "example.org") == "web")
      node.certificates = [try await .make("renewed", for: ["example.org", "a.test"])]
      try await node.apply()
      #expect(try await node.subject(for: "example.org") == "renewed")
      #expect(try await node.subject(for: "b.test") == nil)
      #expect(try await client.get("example.org").contains("1_80"))
      #expect(!client.isEnding)
      #expect(try await node.balancer.traffic().process == worker)

      let modes = ["find", node.haproxy.configuration.certificateDirectory, "-printf", "%m "]
      #expect(try await output(of: modes) == "700 600 600 ")
      node.frontends = []
      node.certificates = []
      try await node.apply()
      #expect(try await output(of: modes) == "700 600 ")
    }
  }

  @Test("a bad certificate is reported, leaves its predecessor in place, and harms no other")
  func refusals() async throws {
    try await withSite { node, _ in
      var good = try await Balancing.Certificate.make("good", for: ["good.test"])
      let untidy = "a-note\n\ndisable frontend tercet:https\n" + String(decoding: good.chain, as: UTF8.self)
      good.chain = Array(untidy.replacingOccurrences(of: "\n", with: "\r\n\n").utf8)
      node.certificates[0].key = good.key
      node.certificates += [
        try await .make("weak", for: ["weak.test"], rsaBits: 512), good,
        .init(name: "text.test", hosts: ["text.test"], chain: good.chain, key: Array("hunter2".utf8)),
      ]
      for balancer in [node.balancer, node.secondBalancer { $0.bind = node.routing.gateway }] {
        try await balancer.carryOut(node.balancing)
        let refused = try await balancer.observe().refusedCertificates
        #expect(refused.map(\.name) == ["example.org", "weak.test", "text.test"])
        #expect(
          !refused.contains { $0.reason.encoded.contains("hunter2") || $0.reason.encoded.contains(".pem") })
        #expect(try await node.subject(for: "example.org") == "web")
        #expect(try await node.subject(for: "good.test") == "good")
        node.addUnrelatedService()
      }
      node.certificates = [good]
      try await node.apply()
      #expect(try await node.balancer.observe().refusedCertificates.isEmpty)
    }
  }

  @Test("HAProxy restarts without tercetd, and after a boot starts without keys and gets them later")
  func restarts() async throws {
    try await HAProxy.inDirectory { haproxy in
      let task = try await Origin("1_80")
      var balancing = Balancing(frontends: [.init("web", routes: ["example.org"], to: [task])])
      balancing.certificates = [try await .make("web", for: ["example.org"])]
      func isServed() async -> Bool {
        (try? await Connection("127.0.0.1", 443, tls: ("example.org", "http/1.1")).request())?.status == 200
      }
      await #expect(throws: LoadBalancerError.self) { try await haproxy.balancer().carryOut(balancing) }
      try await haproxy.running { _ in #expect(await isServed()) }
      try await eventually("the worker ends") { (try? await haproxy.balancer().servers()) == nil }
      let directory = URL(filePath: haproxy.configuration.certificateDirectory)
      try FileManager.default.removeItem(at: directory)
      try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: false)
      try Data().write(to: directory.appending(path: "list"))
      try await haproxy.running { balancer in
        #expect(await !isServed())
        try await balancer.carryOut(balancing)
        #expect(await isServed())
      }
      #expect(task.count(of: "/") == 2)
    }
  }

  @Test("handshakes need TLS 1.2, forward secrecy and authenticated encryption")
  func ciphers() async throws {
    try await withSite { node, _ in
      node.certificates = [try await .make("rsa", for: ["example.org"], rsaBits: 2048)]
      try await node.apply()
      let offers = [
        ("-tls1_3", "ALL", true), ("-tls1_2", "ALL", true), ("-tls1_1", "ALL", false),
        ("-tls1_2", "ALL:!ECDHE", false), ("-tls1_2", "ALL:eNULL:!AESGCM:!CHACHA20", false),
      ]
      for (version, ciphers, isAccepted) in offers {
        let subject = try await node.subject(
          for: "example.org", options: [version, "-cipher", "\(ciphers):@SECLEVEL=0"])
        #expect((subject != nil) == isAccepted, "\(version) \(ciphers)")
      }
    }
  }
}
