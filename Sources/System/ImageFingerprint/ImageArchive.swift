import Foundation

/// Finds an image's configuration and layers in the output of `docker save`, while it passes by.
///
/// Only `manifest.json` tells the files' roles, and it comes after them. Both image stores write and load it, and both
/// load a layer whether or not it is compressed.
package struct ImageArchive {
  /// The one element of `manifest.json`.
  package struct Manifest: Codable, Equatable, Sendable {
    package var configuration: String
    /// Paths in the archive, lowest layer first.
    package var layers: [String]
    package var tags: [String]?

    static let path = "manifest.json"

    enum CodingKeys: String, CodingKey {
      case configuration = "Config"
      case layers = "Layers"
      case tags = "RepoTags"
    }

    package init(configuration: String, layers: [String], tags: [String]? = nil) {
      self.configuration = configuration
      self.layers = layers
      self.tags = tags
    }

    /// The manifest as an archive's last file, with the trailer.
    package func endOfArchive() throws -> [UInt8] {
      Tar.file(Self.path, Array(try JSONEncoder().encode([self]))) + Tar.trailer
    }
  }

  /// The place of a file's content in the archive.
  package struct File: Equatable, Sendable {
    package let offset: Int64
    package let size: Int64
  }

  package enum Part {
    case start(File)
    case content(ArraySlice<UInt8>)
  }

  private static let maximumEntries = 10_000
  private static let maximumManifestBytes: Int64 = 1 << 20

  private var reader = TarReader()
  private var files: [String: File] = [:]
  private var links: [String: String] = [:]
  private var manifestBytes: [UInt8] = []
  private var isInManifest = false

  package init() {}

  /// - Returns: the parts of regular files in the chunk.
  @discardableResult
  package mutating func read(_ chunk: [UInt8]) throws(Tar.Malformed) -> [Part] {
    var parts: [Part] = []
    for event in try reader.read(chunk) {
      switch event {
      case .file(let name, let offset, let size):
        let file = File(offset: offset, size: size)
        guard files.updateValue(file, forKey: name) == nil else { throw Tar.Malformed("it has a file twice") }
        isInManifest = name == Manifest.path && size <= Self.maximumManifestBytes
        parts.append(.start(file))
      case .content(let bytes):
        if isInManifest { manifestBytes += bytes }
        parts.append(.content(bytes))
      // Before Docker 25, a repeated layer is a link to `../ID/layer.tar`.
      case .link(let name, let target): links[name] = String(target.trimmingPrefix("../"))
      }
    }
    guard files.count + links.count <= Self.maximumEntries else {
      throw Tar.Malformed("it has more than \(Self.maximumEntries) files")
    }
    return parts
  }

  /// Call it after the last chunk.
  package func manifest() throws(Tar.Malformed) -> Manifest {
    guard reader.isComplete else { throw Tar.Malformed("it is incomplete") }
    guard let all = try? JSONDecoder().decode([Manifest].self, from: Data(manifestBytes)), all.count == 1
    else {
      throw Tar.Malformed("it needs a \(Manifest.path) of at most 1 MiB that describes one image")
    }
    return all[0]
  }

  package subscript(path: String) -> File? { files[links[path] ?? path] }
}
