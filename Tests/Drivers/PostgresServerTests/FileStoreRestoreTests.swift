import Cluster
import Glibc
import PostgresServer
import TestTraits
import Testing

extension BackedUpNode {
  /// The same server, whose later runs and starts have these stores.
  fileprivate func with(_ stores: [FileStore]) -> BackedUpNode {
    var changed = specification
    changed.fileStores = stores.isEmpty ? nil : stores
    return BackedUpNode(node: node, repository: repository, specification: changed)
  }

  fileprivate func setUp(epoch: UInt64 = 1) async throws {
    try await node.succeed(.configure(following: nil), epoch: epoch, as: specification)
  }
}

extension RealServers {
  @Suite(.long, .serialized) struct FileStoreRestores {
    private let uploads = FileStore.example()
    private let next = FileStore.example(generation: 2)

    @Test("a restore returns a deleted store to that time, and rejects its former login from the start")
    func restore() async throws {
      try await BackedUpNode.run { site in
        try await site.with([uploads]).setUp()
        try site.node.mount(uploads).add(file: "one")
        let time = try site.now(after: 1.1)
        var deleted = uploads
        deleted.isDeleted = true
        try await site.with([deleted]).setUp()
        #expect(try site.node.storeNames.isEmpty)

        // The specification no longer names the store.
        try await site.succeed(.restore(to: time))
        #expect(try site.node.storeRoles == [uploads.name, uploads.login])
        for database in [uploads.name, "shop"] {
          expectFailure(saying: rejectedByRule) { try site.node.mount(uploads, in: database) }
        }
        try await site.with([next]).setUp(epoch: 3)
        #expect(try site.node.mount(next).files == ["one"])
      }
    }

    @Test("a restore to a time before a superuser has dropped a store has the store")
    func droppedStore() async throws {
      try await BackedUpNode.run { site in
        try await site.with([uploads]).setUp()
        try site.node.mount(uploads).add(file: "one")
        let time = try site.now(after: 1.1)
        try site.query("DROP DATABASE \(uploads.name) WITH (FORCE)")
        try await site.with([next]).succeed(.restore(to: time))
        expectFailure(saying: rejectedByRule) { try site.node.mount(uploads) }
        try await site.with([next]).setUp(epoch: 3)
        #expect(try site.node.mount(next).files == ["one"])
      }
    }

    @Test("a damaged page of a store fails a drill and a restore")
    func damage() async throws {
      try await BackedUpNode.run { plain in
        let site = plain.with([uploads])
        try await site.setUp()
        try site.node.mount(uploads).add(file: "one")
        try await site.succeed(BackupRequest(.drill))
        let path = try site.query("CHECKPOINT", "SELECT pg_relation_filepath('files')", in: uploads.name)[0]
        let file = open(site.node.directory.data + "/" + path, O_WRONLY)
        defer { close(file) }
        #expect(pwrite(file, "damage", 6, 4_000) == 6)
        var backup = BackupRequest(.backup)
        backup.isFull = true
        _ = try await site.perform(backup)
        try await site.fail(BackupRequest(.drill), saying: "in shared volume uploads")
        try await site.fail(.restore(), saying: "in shared volume uploads")
      }
    }

    @Test(
      "a copy keeps the stores that its target declares, but with SQL only on request",
      arguments: [
        ("", false, "volume uploads are copied;"), ("SELECT", false, "uploads are left out, because --sql"),
        ("SELECT", true, "volume uploads are copied, and the SQL"),
      ])
    func copy(script: String, includesFiles: Bool, note: String) async throws {
      try await BackedUpNode.run { site in
        let media = FileStore.example("media")
        try await site.with([uploads, media]).setUp()
        try site.node.mount(uploads).add(file: "one")
        var request = BackupRequest.restore()
        // One case reads the repository, and the others the server.
        var source = CopySource(
          database: "shop", repository: includesFiles ? site.specification.backup : nil, script: script)
        source.includesFiles = includesFiles
        request.source = source
        let target = site.with([next, .example("new")])
        let message = try await target.succeed(request)
        for words in [note, "media are left out, because shop has no", "volume new are not in the source"] {
          #expect(message.contains(words), "\(message)")
        }
        #expect(!message.contains("other databases"))
        let kept = source.copiesFiles ? [uploads.name] : []
        #expect(try site.node.storeNames == kept && site.node.storeRoles == kept)
        try await target.setUp(epoch: 3)
        try site.node.mount(next).add(file: "two")
        #expect(try site.node.mount(next).files == (source.copiesFiles ? ["one", "two"] : ["two"]))
      }
    }

    @Test("a copy's SQL cannot reach a store, even with a superuser's function")
    func scriptStaysOutside() async throws {
      try await BackedUpNode.run { plain in
        let site = plain.with([uploads])
        try await site.setUp()
        try site.node.mount(uploads).add(file: "one")
        try site.query("CREATE EXTENSION dblink", "GRANT EXECUTE ON FUNCTION dblink_connect_u(text) TO clerk")
        var request = BackupRequest.restore()
        request.source = CopySource(database: "shop", script: "DROP DATABASE \(uploads.name)")
        request.source?.includesFiles = true
        try await site.fail(request, saying: "must be owner")
        let socket = try site.query("SHOW archive_command")[0].split(separator: " ")[1].split(separator: "/")
          .dropLast()
        func connecting(to database: String) -> String {
          "SELECT dblink_connect_u('host=/\(socket.joined(separator: "/"))/state user=postgres dbname=\(database)')"
        }
        request.source?.script = connecting(to: uploads.name)
        try await site.fail(request, saying: "could not establish connection")
        request.source?.script = connecting(to: "postgres")
        try await site.succeed(request)
      }
    }
  }
}
