import Cluster
import NIOCore
import Testing

@testable import SwarmAPI

@Suite struct ContainerRequestTests {
  private func request(_ text: String) throws -> ContainerRequest {
    ContainerRequest(try #require(JSON(parsing: ByteBuffer(string: text))))
  }

  @Test("a container on a stack network is created on the node's bridge, with its other settings")
  func rewritten() throws {
    let given = try request(
      #"{"Image": "i", "Labels": {"a": "1"}, "HostConfig": {"NetworkMode": "n", "Dns": null, "AutoRemove": true}}"#
    )
    let subnet = try #require(IPPrefix(ipv4Network: "172.16.4.0/22"))
    let body = given.body(
      on: TaskInterface(address: subnet[9], subnet: subnet, mtu: 1450), labels: ["b": "2"])
    #expect(given.networks == ["n"] && given.refusal(stackNetworks: 1) == nil)
    #expect(body["Image"] == JSON.string("i") && body["HostConfig"]?["AutoRemove"] == JSON.bool(true))
    #expect(body["Labels"] == JSON.object(["a": .string("1"), "b": .string("2")]))
    #expect(body["HostConfig"]?["Dns"] == JSON.array([.string("172.16.4.1")]))
    #expect(body["HostConfig"]?["DnsOptions"] == JSON.array([.string("attempts:2")]))
    let endpoint = body["NetworkingConfig"]?["EndpointsConfig"]?["0-tercet"]
    #expect(endpoint?["IPAMConfig"]?["IPv4Address"] == JSON.string("172.16.4.9"))
  }

  @Test(
    "a setting that cannot be honoured is named",
    arguments: [
      (#"{"n": {"Aliases": ["db"]}}"#, "--network-alias"), (#"{"n": {}, "bridge": {}}"#, "another kind"),
      (#"{"n": {"IPAMConfig": {"IPv4Address": "10.0.0.9"}}}"#, "--ip"),
    ])
  func refused(endpoints: String, words: String) throws {
    let given = try request(#"{"NetworkingConfig": {"EndpointsConfig": \#(endpoints)}}"#)
    #expect(given.refusal(stackNetworks: 1)?.contains(words) == true)
  }
}
