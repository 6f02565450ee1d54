import Cluster
import StackFile
import Testing
import Timing

@Suite("a whole stack file")
struct WholeFileTests {
  private let text = """
    version: '3.8'
    services:
      proxy:
        image: proxy:2
        ports: [80:80, 443:443]
        command: [--log, '--rule=Label(`tier`, `edge`)']
        volumes:
          - /var/run/docker.sock:/var/run/docker.sock:ro
          - certificates:/certificates
        networks: [edge]
      app:
        image: example.org/app:${TAG:-latest}
        environment:
          DSN: "host='${DB_HOST:-db}' password='${DB_PASSWORD:-unset}'"
        depends_on: [db]
        networks: [edge, back]
        deploy:
          replicas: 2
          update_config: {parallelism: 1, delay: 5s, order: start-first}
          labels:
            # A comment between the items.
            - route=Host(`example.org`) && Header(`X-Cached`, `1`)
      db:
        image: db:14
        volumes: [data:/data]
        networks: [back]
    volumes:
      certificates: {}
      data:
        driver_opts: {type: none, device: /srv/data, o: bind}
    networks:
      edge: {external: true}
      back: {internal: true, driver: overlay}
    """

  @Test("services, variables, labels, mounts and networks are read together")
  func whole() throws {
    let (stack, diagnostics) = try parse(text, variables: ["DB_PASSWORD": "p$w"])
    try #require(stack.services.map(\.name) == ["app", "db", "proxy"])
    let app = stack.services[0]
    let db = stack.services[1]
    let proxy = stack.services[2]

    #expect(app.template.image == "example.org/app:latest")
    #expect(app.template.environment["DSN"] == "host='db' password='p$w'")
    #expect(app.mode == .replicated(2) && db.mode == .replicated(1))
    #expect(app.update == UpdatePolicy(delay: .seconds(5), order: .startFirst) && app.rollback == .rollback)
    #expect(app.labels == settings(["route": "Host(`example.org`) && Header(`X-Cached`, `1`)"]))
    #expect(app.template.labels.isEmpty && Set(app.template.networks) == ["edge", "shop_back"])

    #expect(proxy.template.ports == [Port(target: 80, published: 80), Port(target: 443, published: 443)])
    #expect(proxy.template.command == ["--log", "--rule=Label(`tier`, `edge`)"])
    #expect(
      proxy.template.mounts == [
        Mount(kind: .bind, source: "/var/run/docker.sock", target: "/var/run/docker.sock", isReadOnly: true),
        Mount(kind: .volume(driverOptions: []), source: "shop_certificates", target: "/certificates"),
      ])

    let options = settings(["device": "/srv/data", "o": "bind", "type": "none"])
    #expect(
      db.template.mounts == [
        Mount(kind: .volume(driverOptions: options), source: "shop_data", target: "/data")
      ])
    #expect(
      diagnostics.isEmpty && stack.services.map(\.internalNetworks) == [["shop_back"], ["shop_back"], []])
    #expect(diagnostics.allSatisfy { $0.severity == .warning })
  }
}
