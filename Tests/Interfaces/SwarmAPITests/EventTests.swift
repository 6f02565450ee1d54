import Cluster
import Manager
import TestTraits
import Testing

@testable import SwarmAPI

@Suite("Events of the cluster", .timed(.proxies))
struct EventTests {
  private var scene = Scene()

  private mutating func events(after change: (inout Scene) throws -> Void) rethrows -> [SwarmEvent] {
    let before = EventSubjects(SwarmView(scene.view))
    try change(&scene)
    return EventSubjects(SwarmView(scene.view)).events(since: before, at: 5_000)
  }

  @Test("services, nodes, secrets, configs and networks have Swarm's events, whichever way they change")
  mutating func kinds() throws {
    let created = try events { scene in
      try scene.send("POST", "/secrets/create", #"{"Name":"s","Data":"cwo="}"#)
      try scene.send("POST", "/configs/create", #"{"Name":"c","Data":"cwo="}"#)
      try scene.deploy(file: "services: {web: {image: 'web:1'}}", as: "t")
    }
    #expect(created.map(\.type) == ["network", "config", "secret", "service"])
    #expect(created.allSatisfy { $0.action == "create" })
    #expect(try created[3].id == scene.get("/services/t_web")["ID"]?.text)

    let updated = events { $0.apply(.scale(Scene.web, replicas: 3), .drain(node: "b")) }
    #expect(updated.map(\.action) == ["update", "update"])
    #expect(
      updated[0].attributes == ["name": "b", "availability.old": "active", "availability.new": "drain"])
    #expect(updated[1].attributes == ["name": "shop_web", "replicas.old": "2", "replicas.new": "3"])

    let removed = events { $0.apply(.remove(stack: "t")) }
    #expect(removed.map { "\($0.type) \($0.action)" } == ["service remove", "network remove"])
    let reported = events { $0.report(.serving, on: "b") }
    #expect(reported.isEmpty)
  }

  @Test(
    "filters and times select them",
    arguments: [
      ("", true), (#"filters={"type":["service"],"event":["update"],"scope":["swarm"]}"#, true),
      (#"filters={"service":["shop"]}"#, true), (#"filters={"service":["ops"]}"#, false),
      (#"filters={"type":["container"]}"#, false), (#"filters={"scope":["local"]}"#, false),
      ("since=4.500000000&until=6", true), ("since=6", false), ("until=4", false),
    ])
  func selection(query: String, isIncluded: Bool) {
    let event = SwarmEvent(
      type: "service", action: "update", id: "x", attributes: ["name": "shop_web"], milliseconds: 5_000)
    let request = APIRequest(method: "GET", target: "/events?" + query, userAgent: nil)
    #expect(EventQuery(request, at: 9_000).includes(event) == isIncluded)
  }

  @Test("an outdated view adds no event, and a subscriber gets the kept ones and the new ones")
  mutating func log() async {
    let log = EventLog()
    let old = scene.view
    log.observe(old)
    scene.apply(.scale(Scene.web, replicas: 3))
    log.observe(scene.view)
    log.observe(old)
    scene.apply(.scale(Scene.web, replicas: 4))
    let latest = scene.view
    await log.subscribe { recent, following in
      log.observe(latest)
      let next = await following.first { _ in true }
      #expect(
        recent.map { $0.attributes["replicas.new"] } == ["3"] && next?.attributes["replicas.new"] == "4")
    }
    #expect(!log.hasSubscribers)
  }

  @Test("the engine's events pass in whole lines, and its end ends the stream")
  func relay() async throws {
    try await Sockets.with { sockets in
      let client = try await sockets.client("GET /events HTTP/1.1\r\n\r\n")
      let engine = try await sockets.engine.accept(expecting: "GET /events")
      try await engine.send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n{}\n{\"\r\n")
      #expect(try await client.read(through: "{}\n\r\n").hasSuffix("\r\n\r\n3\r\n{}\n\r\n"))
      try await engine.send("6\r\na\":1}\n\r\n0\r\n\r\n")
      #expect(try await client.read() == "8\r\n{\"a\":1}\n\r\n0\r\n\r\n")
    }
  }
}
