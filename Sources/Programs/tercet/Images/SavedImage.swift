import APIDocuments
import ImageFingerprint
import NIOCore
import SystemPackage

/// The output of `docker save` in a temporary file, from which each node gets the layers that it lacks.
struct SavedImage: Sendable {
  private let file: ScratchFile
  private let configuration: ImageArchive.File
  private let layers: [(digest: String, file: ImageArchive.File)]

  /// - Throws: `CommandFailure`.
  init(_ image: LocalImage) async throws {
    let file = try ScratchFile()
    let output = try file.open(.writeOnly)
    defer { try? output.close() }
    self.file = file
    do {
      // By its ID: another build may take the name meanwhile.
      (configuration, layers) = try await LocalImage.withArchive(of: image.build.id) { chunks in
        var archive = ImageArchive()
        for try await chunk in chunks {
          let bytes = Array(buffer: chunk)
          try output.writeAll(bytes)
          try archive.read(bytes)
        }
        let manifest = try archive.manifest()
        let files = manifest.layers.compactMap { archive[$0] }
        guard let configuration = archive[manifest.configuration], files.count == image.layers.count else {
          throw Tar.Malformed("it lacks a part of the image")
        }
        return (configuration, zip(image.layers, files).map { (digest: $0, file: $1) })
      }
    } catch let error as Errno {
      throw CommandFailure(.error, "cannot copy \(image.name) into TMPDIR (/var/tmp): \(error); set TMPDIR")
    } catch let error as Tar.Malformed {
      throw CommandFailure(
        .error,
        "cannot use the output of `docker save \(image.name)`: \(error); build or pull the image again")
    }
  }

  /// The body of `POST /v1/images/assemble`.
  func upload(without held: [String]) throws -> Upload {
    let manifest = ImageArchive.Manifest(configuration: "configuration", layers: layers.map(\.digest))
    var known = Set(held)
    let missing = layers.filter { known.insert($0.digest).inserted }
    var pieces: [Upload.Piece] = []
    for (name, file) in [(manifest.configuration, configuration)] + missing {
      pieces.append(.bytes(Tar.header(name, size: file.size)))
      for start in stride(from: 0, to: file.size, by: Upload.chunkBytes) {
        pieces.append(
          .saved(offset: file.offset + start, count: min(Upload.chunkBytes, Int(file.size - start))))
      }
      pieces.append(.bytes(Tar.padding(after: file.size)))
    }
    pieces.append(.bytes(try manifest.endOfArchive()))
    return Upload(file: file, pieces: pieces.filter { $0.count > 0 }[...])
  }

  struct Upload: AsyncSequence, AsyncIteratorProtocol, Sendable {
    fileprivate enum Piece {
      case bytes([UInt8])
      case saved(offset: Int64, count: Int)

      var count: Int {
        switch self {
        case .bytes(let bytes): bytes.count
        case .saved(_, let count): count
        }
      }
    }

    fileprivate static let chunkBytes = 256 << 10

    fileprivate let file: ScratchFile
    fileprivate var pieces: ArraySlice<Piece>

    var bytes: Int64 { pieces.reduce(0) { $0 + Int64($1.count) } }

    func makeAsyncIterator() -> Upload { self }

    mutating func next() throws -> ByteBuffer? {
      switch pieces.popFirst() {
      case nil: return nil
      case .bytes(let bytes): return ByteBuffer(bytes: bytes)
      case .saved(let offset, let count):
        let input = try file.open(.readOnly)
        defer { try? input.close() }
        var chunk = ByteBuffer()
        try chunk.writeWithUnsafeMutableBytes(minimumWritableBytes: count) {
          try input.read(fromAbsoluteOffset: offset, into: .init(rebasing: $0[..<count]))
        }
        return chunk
      }
    }
  }
}
