import Cluster
import StackFile
import Testing

@Suite("x-shared")
struct SharedVolumeTests {
  private static let site = "site: {zones: [a, b], password: p, service: db}"
  private static let uploads = SharedVolumeSpecification(
    name: "uploads", source: "shop_uploads", database: "site")

  private static func text(_ keys: String, databases: String = site) -> String {
    """
    services: {web: {image: i, volumes: ['uploads:/uploads']}}
    x-databases: {\(databases)}
    volumes:
      uploads: {\(keys)}

    """
  }

  private func errors(_ text: String) -> [Diagnostic] { diagnostics(text).filter { $0.severity == .error } }

  private func merged(_ texts: String...) throws -> Stack {
    let sources = texts.enumerated().map {
      StackFile.Source(
        bytes: Array($1.utf8), fileName: "\($0).yml", surroundings: .init(readFile: { _ in nil }))
    }
    return try StackFile.parse(sources, stackName: "shop").0
  }

  @Test(
    "a stack's only database need not be named",
    arguments: [
      "x-shared: {database: site}", "x-shared: site", "x-shared: true", "x-shared: {}",
      "x-shared: site, x-disposable: false, external: false, driver: local, x-note: mine",
      "x-shared: site, driver_opts: {type: none, o: bind, device: /srv/uploads}",
    ])
  func forms(keys: String) throws {
    let (stack, warnings) = try parse(Self.text(keys))
    #expect(stack.sharedVolumes == [Self.uploads] && stack.volumes == nil && warnings.isEmpty)
  }

  @Test("false leaves the volume local, and a volume keeps its own name")
  func names() throws {
    #expect(try parse(Self.text("x-shared: false")).0.sharedVolumes == nil)
    #expect(try parse(Self.text("x-shared: site, name: media")).0.sharedVolumes?.map(\.source) == ["media"])
  }

  @Test(
    "a mistake has one error, at its place and with its remedy",
    arguments: [
      ("x-shared: {database: stie}", ".x-shared.database", "did you mean `site`?"),
      ("x-shared: db", ".x-shared", "did you mean `site`?"),
      ("x-shared: postgres", ".x-shared", "which has site"),
      ("x-shared: {databse: site}", ".x-shared.databse", "did you mean `database`?"),
      ("x-shared: ", ".x-shared", "write `x-shared: {database: site}`"),
      ("x-shared: [site]", ".x-shared", "write `x-shared: {database: site}`"),
      ("x-share: site", ".x-share", "did you mean `x-shared`?"),
      ("x-sharing: site", ".x-sharing", "did you mean `x-shared`?"),
      ("x_shared: site", ".x_shared", "did you mean `x-shared`?"),
      ("x-shared: site, x-disposable: true", ".x-shared", "remove `x-shared` or `x-disposable`"),
      ("x-shared: site, external: true", ".x-shared", "`name: uploads`"),
      ("x-shared: site, driver: rexray", ".x-shared", "remove `driver`"),
      (
        "x-shared: site, driver_opts: {type: nfs, o: addr=10.0.0.9, device: ':/x'}", ".x-shared",
        "`driver_opts`"
      ),
      ("x-shared: site, name: 'up-{{.Task.Slot}}'", ".name", "use letters"),
    ])
  func mistakes(keys: String, path: String, remedy: String) {
    let found = errors(Self.text(keys))
    #expect(found.map(\.path) == ["volumes.uploads" + path] && found.map(\.line) == [4], "\(found)")
    #expect(found.first?.remedy?.contains(remedy) ?? false, "\(found)")
  }

  @Test("the database has to be certain and reachable, and takes over the backups")
  func database() {
    func remedies(_ keys: String, _ databases: String) -> [String] {
      errors(Self.text(keys, databases: databases)).compactMap(\.remedy)
    }
    #expect(remedies("x-shared: true", "") == ["declare one under `x-databases`"])
    let two = Self.site + ", other: {zones: [a], password: p, service: other}"
    #expect(remedies("x-shared: true", two) == ["write `x-shared: {database: site}`"])
    #expect(remedies("x-shared: other", two) == [])
    #expect(
      remedies("x-shared: site", "site: {zones: [a], password: p}") == [
        "give the database a name for services, such as `service: db`"
      ])
    #expect(
      remedies("x-shared: site, x-backup: {repository: /b}", Self.site)
        .contains("remove `x-backup`, and give the database `site` a `backup`"))
  }

  @Test("the key is refused where it would be ignored")
  func misplaced() {
    #expect(errors(Self.text("") + "  x-shared: {database: site}").map(\.path) == ["volumes.x-shared"])
    let mount = file(
      "volumes: [{type: volume, source: v, target: /v, x-shared: true}]", rest: "volumes: {v: }")
    #expect(errors(mount).map(\.path) == ["services.web.volumes[0].x-shared"])
  }

  @Test("one name is shared once, and a database has room for a limited number")
  func limits() {
    let twin = Self.text("x-shared: site") + "  twin: {name: shop_uploads, x-shared: site}"
    #expect(errors(twin).map(\.path) == ["volumes.twin.x-shared"])
    let more = (1...SharedVolumeSpecification.maximumPerDatabase).map { "  v\($0): {x-shared: site}\n" }
    #expect(errors(Self.text("x-shared: site") + more.dropLast().joined()).isEmpty)
    #expect(errors(Self.text("x-shared: site") + more.joined()).count == 1)
  }

  @Test("anchors and override files declare it, and an override cannot drop it unnoticed")
  func merging() throws {
    let anchored = "x-shared: &shared {x-shared: {database: site}}\n" + Self.text("<<: *shared")
    #expect(try parse(anchored).0.sharedVolumes == [Self.uploads])
    #expect(try merged(Self.text(""), "volumes: {uploads: {x-shared: site}}").sharedVolumes == [Self.uploads])
    let base = Self.text("x-shared: site")
    #expect(try merged(base, "volumes: {other: }").sharedVolumes == [Self.uploads])
    #expect(try merged(base, "volumes: {uploads: {x-shared: false}}").sharedVolumes == nil)
    for definition in ["", "{labels: {a: b}}"] {
      let error = #expect(throws: StackFileError.self) {
        try merged(base, "volumes: {uploads: \(definition)}")
      }
      #expect(error?.diagnostics.map(\.fileName) == ["1.yml"])
    }
  }
}
