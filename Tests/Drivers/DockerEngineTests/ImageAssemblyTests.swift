import Foundation
import NIOCore
import Testing

@testable import DockerEngine
@testable import ImageFingerprint

@Suite("Completing a pushed image")
struct ImageAssemblyTests {
  private static func archive(_ files: KeyValuePairs<String, String>, layers: [String]) throws -> [UInt8] {
    try files.flatMap { Tar.file($0.key, Array($0.value.utf8)) }
      + ImageArchive.Manifest(configuration: "config", layers: layers, tags: ["other:1"]).endOfArchive()
  }

  private static func header(_ name: String, type: Unicode.Scalar, size: Int64 = 0, target: String = "")
    -> [UInt8]
  {
    var block = Tar.header(name, size: size)
    block[Tar.Field.type] = UInt8(ascii: type)
    block.replaceSubrange(Tar.Field.linkTarget.prefix(target.count), with: target.utf8)
    block.replaceSubrange(Tar.Field.checksum, with: String(format: "%07o ", Tar.checksum(of: block)).utf8)
    return block
  }

  private static func chunks(_ bytes: [UInt8], of size: Int) -> AsyncStream<ByteBuffer> {
    AsyncStream { stream in
      for start in stride(from: 0, to: bytes.count, by: size) {
        stream.yield(ByteBuffer(bytes: bytes[start...].prefix(size)))
      }
      stream.finish()
    }
  }

  /// The node has an image whose second layer repeats its first.
  private func assemble(_ upload: [UInt8], chunkSize: Int = 512) async throws -> [UInt8] {
    let saved =
      try Self.header("y", type: "5") + Self.header("y/layer.tar", type: "2", target: "../x/layer.tar")
      + Self.archive(
        ["config": "old", "x/layer.tar": "base", "z": "old code"],
        layers: ["x/layer.tar", "y/layer.tar", "z"])
    let assembly = ImageAssembly(upload: Self.chunks(upload, of: chunkSize), tag: "web:1", prefix: "p") {
      _, _ in
      (["1", "1", "2"], Self.chunks(saved, of: chunkSize))
    }
    return try await assembly.reduce(into: []) { $0 += Array(buffer: $1) }
  }

  @Test("the node adds its layers, and sets the only tag", arguments: [1, 511, 512, 700, 1 << 20])
  func completion(chunkSize: Int) async throws {
    let block = String(repeating: "c", count: 512)
    let upload = try Self.archive(
      ["config": "new", "3": block, "4": "", "index.json": "{}"], layers: ["1", "3", "4", "3"])
    let bytes = try await assemble(upload, chunkSize: chunkSize)
    var archive = ImageArchive()
    try archive.read(bytes)
    let manifest = try archive.manifest()
    let contents = ([manifest.configuration] + manifest.layers).compactMap { archive[$0] }.map { file in
      String(decoding: bytes.dropFirst(Int(file.offset)).prefix(Int(file.size)), as: UTF8.self)
    }
    #expect(contents == ["new", "base", block, "", block])
    #expect(manifest.tags == ["web:1"] && archive["index.json"] == nil)
  }

  @Test("a damaged upload is refused")
  func damage() async throws {
    let whole = try Self.archive(["config": "new"], layers: ["1"])
    let uploads: [String: [UInt8]] = [
      "it is incomplete": Array(whole.prefix(1_600)), "it has no tar header at byte 0": [1] + whole,
      "it has a file twice": Tar.file("config", []) + whole,
      "it lacks the image's configuration": try Self.archive([:], layers: ["1"]),
    ]
    for (reason, upload) in uploads {
      await #expect(throws: DockerError.invalidArchive(reason: reason)) { try await assemble(upload) }
    }
  }

  @Test("a layer may have more than 8 GiB")
  func largeLayer() throws {
    let attributes =
      Self.header("pax", type: "x", size: 19) + Array("19 size=9000000000\n".utf8) + Tar.padding(after: 19)
    for start in [attributes + Tar.header("layer", size: 0), Tar.header("layer", size: 9_000_000_000)] {
      var archive = ImageArchive()
      try archive.read(start)
      #expect(archive["layer"]?.size == 9_000_000_000)
    }
  }
}
