import Cluster
import Manager
import Testing

@testable import SwarmAPI

@Suite("Routes from Docker's clients")
struct RouteLabelTests {
  @Test("a client changes routes by their labels, and a scale keeps them")
  func labels() throws {
    var scene = Scene()
    let file = """
      services: {web: {image: web, deploy: {labels: {tercet.route: "a.test:80", note: "crt,key"}}}}
      secrets: {crt: {content: chain}, key: {content: key, name: key}}
      """
    for (name, _) in scene.view.state.publishers(ofStack: nil) {
      scene.apply(.edit(Edit(.removeService(name))))
    }
    try scene.deploy(file: file, as: "site")
    try scene.update("/services/site_web") { $0.replacing("a.test", with: "b.test") }
    #expect(scene.view.state.certificates.keys == ["site/b.test"])
    try scene.update("/services/site_web") { $0.replacing("note", with: "tercet.route.certificate") }
    try scene.update("/services/site_web") { $0.replacing(#""Replicas":1"#, with: #""Replicas":2"#) }
    let service = try scene.service("site/web")
    #expect(service.routes.map(\.host) == ["b.test"] && service.routeTLS?.pair == ["site_crt", "key"])
    #expect(service.mode == .replicated(2) && scene.view.state.certificates.isEmpty)
  }

  @Test("a password stays with its secret when another secret gets the name that its key suggests")
  func password() throws {
    var scene = Scene()
    let file = """
      services:
        web: {image: web, deploy: {labels: {tercet.route: "a.test:80", tercet.route.password: staff, note: "true"}}}
      secrets: {staff: {content: "a:b", name: staff}, other: {content: "c:d", name: site_staff}}
      """
    for (name, _) in scene.view.state.publishers(ofStack: nil) {
      scene.apply(.edit(Edit(.removeService(name))))
    }
    try scene.deploy(file: file, as: "site")
    try scene.update("/services/site_web") { $0.replacing("note", with: "tercet.route.compress") }
    let options = try scene.service("site/web").routeOptions
    #expect(options?.password == "staff" && options?.compresses == true)
  }

  @Test("a request cannot add a protection without effect, but may update a service that runs with one")
  func ineffectiveProtection() throws {
    var scene = Scene()
    for (name, _) in scene.view.state.publishers(ofStack: nil) {
      scene.apply(.edit(Edit(.removeService(name))))
    }
    let label = "traefik.http.middlewares.m.basicauth.users"
    let file =
      "services: {web: {image: web, shm_size: 9m, deploy: {labels: {tercet.route: 'a.test:80', x: y}}}}"
    try scene.deploy(file: file, as: "site")
    let error = #expect(throws: APIError.self) {
      try scene.update("/services/site_web") { $0.replacing(#""x""#, with: "\"\(label)\"") }
    }
    #expect(error?.message.contains("tercet.route.password") ?? false)

    var earlier = try scene.service("site/web")
    earlier.labels = earlier.labels.map { $0.name == "x" ? Setting(label, "a:b") : $0 }
    scene.apply(.deploy(Stack(name: "site", services: [earlier])))
    try scene.update("/services/site_web") { $0.replacing(#""Replicas":1"#, with: #""Replicas":2"#) }
    let scaled = try scene.service("site/web")
    #expect(scaled.mode == .replicated(2) && scaled.template.sharedMemoryBytes == 9 << 20)
  }
}
