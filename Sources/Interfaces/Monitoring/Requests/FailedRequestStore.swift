import APIDocuments
import Cluster
import DockerEngine

/// A node's records of failed requests, or of slow ones. They are encrypted, because a path may hold a token. The actor guards the list of
/// files; only one task may change it.
///
/// Each service's records are numbered, and the file `STACK+SERVICE+FIRST+COUNT+NEWEST` has a range of them as JSON.
actor FailedRequestStore {
  private struct File {
    let service: ServiceName
    let first: Int
    var count: Int
    var newestMilliseconds: Int64
    var bytes = 0

    var end: Int { first + count }
    var name: String { "\(service.stack)+\(service.service)+\(first)+\(count)+\(newestMilliseconds)" }
  }

  /// The last file is rewritten until it has so many.
  private static let recordsOfFile = 200
  private static let recordsOfPage = 2_000

  private let directory: SealedDirectory
  private let maximumBytes: Int
  /// The files of each service, the oldest first.
  private var files: [ServiceName: [File]] = [:]

  init(directory path: String, secret: String, maximumBytes: Int = 64 << 20) {
    let directory = SealedDirectory(path, secret: secret, purpose: "tercet failed requests")
    var found: [File] = []
    for name in directory.names {
      let parts = name.split(separator: "+")
      guard parts.count == 5, let service = ServiceName("\(parts[0])/\(parts[1])"), let first = Int(parts[2]),
        let count = Int(parts[3]), let newest = Int64(parts[4])
      else {
        directory.remove(name)
        continue
      }
      found.append(
        File(
          service: service, first: first, count: count, newestMilliseconds: newest,
          bytes: directory.size(of: name)))
    }
    self.directory = directory
    self.maximumBytes = maximumBytes
    // A crash may have left a file beside its longer successor. Pages skip the records that they have passed.
    files = Dictionary(grouping: found.sorted { $0.end < $1.end }, by: \.service)
  }

  func append(_ requests: [FailedRequest], to service: ServiceName) async throws {
    let last = files[service]?.last
    var earlier: [FailedRequest] = []
    if let last, last.count < Self.recordsOfFile { earlier = try await read(last) }
    let all = earlier + requests
    var file = File(
      service: service, first: (last?.end ?? 0) - earlier.count, count: all.count,
      newestMilliseconds: all.map(\.wallClockMilliseconds).max() ?? 0)
    try await directory.write(Array(JSON.text(all).utf8), to: file.name)
    file.bytes = directory.size(of: file.name)
    if !earlier.isEmpty, let replaced = files[service]?.popLast() { directory.remove(replaced.name) }
    files[service, default: []].append(file)
    trim()
  }

  func removeServices(besides kept: KeptLogs) {
    for service in files.keys where !kept.contains(service) {
      for file in files.removeValue(forKey: service) ?? [] { directory.remove(file.name) }
    }
  }

  func page(of service: ServiceName, _ query: FailedRequestPage.Query) async throws -> FailedRequestPage {
    let end = files[service]?.last?.end ?? 0
    let since = query.sinceMilliseconds ?? 0
    var page = FailedRequestPage()
    // A position beyond the end is from before the service was removed and deployed again.
    page.next = query.from.map { $0 > end ? 0 : $0 } ?? max(0, end - (query.tail ?? end))
    while let file = files[service]?.first(where: { $0.end > page.next && $0.newestMilliseconds >= since }) {
      page.hasMore = page.requests.count >= Self.recordsOfPage
      if page.hasMore { break }
      let records = try await read(file)
      // The file may have been replaced meanwhile.
      guard files[service]?.contains(where: { $0.end == file.end }) == true else { continue }
      page.requests += records.dropFirst(max(0, page.next - file.first)).filter {
        $0.wallClockMilliseconds >= since
      }
      page.next = file.end
    }
    return page
  }

  /// A damaged file has no records.
  private func read(_ file: File) async throws -> [FailedRequest] {
    try await directory.read(file.name).flatMap { try? JSON.decode([FailedRequest].self, from: $0) } ?? []
  }

  /// The service that has the most gives up its oldest records.
  private func trim() {
    var sizes = files.mapValues { $0.reduce(0) { $0 + $1.bytes } }
    while sizes.values.reduce(0, +) > maximumBytes, let largest = sizes.max(by: { $0.value < $1.value })?.key,
      let oldest = files[largest]?.removeFirst()
    {
      directory.remove(oldest.name)
      sizes[largest]? -= oldest.bytes
    }
  }
}
