internal import ImageFingerprint
internal import NIOCore

/// The input of `docker load` for a pushed image: the uploaded files, then those of an image on the node that has the
/// layers which the upload leaves out, then a manifest. Nothing is buffered.
///
/// Every file gets a new name and the manifest is written here, so the upload cannot choose the image's tags.
struct ImageAssembly<Upload: AsyncSequence & Sendable, Saved: AsyncSequence>: AsyncSequence, Sendable
where Upload.Element == ByteBuffer, Saved.Element == ByteBuffer {
  /// An image on the node: the digests of its layers, and the output of `docker save`.
  typealias Donor = (layers: [String], archive: Saved)

  /// An image archive in which each layer's path is the digest of its uncompressed content.
  let upload: Upload
  let tag: String
  /// Starts the files' names. It must be unique, because containerd resumes an interrupted file of the same name.
  let prefix: String
  /// Returns nil if the engine needs no files for the missing layers.
  let donor: @Sendable (_ layers: [String], _ missing: Set<String>) async throws -> Donor?

  func makeAsyncIterator() -> Iterator {
    Iterator(assembly: self, sent: RenamedFiles(upload.makeAsyncIterator(), prefix: "\(prefix)-sent"))
  }

  struct Iterator: AsyncIteratorProtocol {
    fileprivate let assembly: ImageAssembly
    fileprivate var sent: RenamedFiles<Upload.AsyncIterator>
    fileprivate var held: (layers: [String], files: RenamedFiles<Saved.AsyncIterator>)?
    fileprivate var phase = Phase.upload

    fileprivate enum Phase { case upload, donor, ended }

    mutating func next() async throws -> ByteBuffer? {
      do {
        if phase == .upload {
          if let chunk = try await sent.next() { return chunk }
          phase = .donor
          try await openDonor()
        }
        guard phase == .donor else { return nil }
        if let chunk = try await held?.files.next() { return chunk }
        phase = .ended
        return ByteBuffer(bytes: try manifest().endOfArchive())
      } catch let error as Tar.Malformed {
        throw DockerError.invalidArchive(reason: error.description)
      }
    }

    private mutating func openDonor() async throws {
      let layers = try sent.archive.manifest().layers
      let missing = Set(layers.filter { sent.name(of: $0) == nil })
      guard !missing.isEmpty, let donor = try await assembly.donor(layers, missing) else { return }
      held = (
        donor.layers, RenamedFiles(donor.archive.makeAsyncIterator(), prefix: "\(assembly.prefix)-held")
      )
    }

    private func manifest() throws -> ImageArchive.Manifest {
      let uploaded = try sent.archive.manifest()
      guard let configuration = sent.name(of: uploaded.configuration) else {
        throw Tar.Malformed("it lacks the image's configuration")
      }
      var donated: [String: String] = [:]
      if let held {
        for (layer, path) in zip(held.layers, try held.files.archive.manifest().layers) {
          donated[layer] = held.files.name(of: path)
        }
      }
      let layers = uploaded.layers.map { sent.name(of: $0) ?? donated[$0] ?? "omitted" }
      return ImageArchive.Manifest(configuration: configuration, layers: layers, tags: [assembly.tag])
    }
  }
}

/// Copies an archive's regular files under new names, without its trailer.
private struct RenamedFiles<Chunks: AsyncIteratorProtocol> where Chunks.Element == ByteBuffer {
  private(set) var archive = ImageArchive()
  private var chunks: Chunks?
  private let prefix: String
  /// Follows the current file.
  private var padding: [UInt8] = []

  init(_ chunks: Chunks, prefix: String) {
    self.chunks = chunks
    self.prefix = prefix
  }

  func name(of path: String) -> String? { archive[path].map(name(of:)) }

  private func name(of file: ImageArchive.File) -> String { "\(prefix)-\(file.offset)" }

  mutating func next() async throws -> ByteBuffer? {
    var output = ByteBuffer()
    while output.readableBytes == 0, chunks != nil {
      guard let chunk = try await chunks?.next() else {
        chunks = nil
        output.writeBytes(padding)
        break
      }
      for part in try archive.read(Array(buffer: chunk)) {
        switch part {
        case .start(let file):
          output.writeBytes(padding + Tar.header(name(of: file), size: file.size))
          padding = Tar.padding(after: file.size)
        case .content(let bytes): output.writeBytes(bytes)
        }
      }
    }
    return output.readableBytes == 0 ? nil : output
  }
}
