public import APIDocuments
public import Cluster
import NIOCore

// Single requests.

extension OperatorClient {
  /// Submits an intent and waits until it is applied.
  ///
  /// - Returns: its log index and outcome.
  /// - Throws: `ClientError.refused`; `.noQuorum` if no manager confirmed it, in which case it may still be
  ///   applied; `.unable` if the managers cannot take it now.
  public func submit(
    _ intent: OperatorIntent, request: RequestID = .random(), prunes: Bool = false
  ) async throws(ClientError) -> IntentReply {
    if case .deploy(let stack) = intent { try await requireLevel(for: stack) }
    let body = ByteBuffer(
      string: JSON.text(IntentRequest(requestID: request, intent: intent, prunes: prunes)))
    let reply = try await document(IntentReply.self, Question("/v1/intents", body: body))
    if reply.outcome == .refused { throw .refused(reason: reply.reason ?? "no reason was given") }
    return reply
  }

  /// Records a one-off container of a service, for `exec(_:isOneOff:at:take:)`.
  public func addOneOff(of service: ServiceName, on node: String?) async throws(ClientError) -> RunReply {
    let order = RunRequest(
      requestID: RequestID.random().hexadecimal, service: service.description, node: node)
    return try await document(RunReply.self, Question("/v1/run", body: ByteBuffer(string: JSON.text(order))))
  }

  /// The status from a manager that has a quorum and hears all running ones; failing that, the best one.
  ///
  /// - Parameter isCurrent: whether it must show all that was done before; then it needs a quorum.
  public func status(isCurrent: Bool = false) async throws(ClientError) -> ClusterStatus {
    let query = Self.query([("current", isCurrent ? "1" : nil)])
    return try await view(ClusterStatus.self, at: "/v1/status" + query)
  }

  /// All services, or those of one stack.
  public func services(ofStack stack: String? = nil) async throws(ClientError) -> ServiceList {
    try await view(ServiceList.self, at: "/v1/services" + Self.query([("stack", stack)]))
  }

  public func nodes() async throws(ClientError) -> NodeList {
    try await view(NodeList.self, at: "/v1/nodes")
  }

  /// All volumes, without their copies.
  public func volumes() async throws(ClientError) -> VolumeList {
    try await view(VolumeList.self, at: "/v1/volumes")
  }

  /// The stack as it is deployed; nil when there is none of the name.
  ///
  /// - Parameter withConfigs: asks for the content of the stack's own configs, which managers of 0.6.0 do not send.
  public func stack(named name: String, withConfigs: Bool = false) async throws(ClientError) -> Stack? {
    let query = Self.query([("configs", withConfigs ? "1" : nil)])
    do throws(ClientError) {
      return try await document(Stack.self, Question("/v1/stacks/" + Self.escaped(name) + query))
    } catch {
      if case .rejected(.notFound, _) = error { return nil }
      throw error
    }
  }

  /// The placement forecast for a stack.
  ///
  /// - Parameters:
  ///   - located: by new volume, the node that has its data.
  ///   - checksRepositories: whether the manager tries changed backup passphrases, which may take seconds.
  public func forecast(for stack: Stack, located: [String: String] = [:], checksRepositories: Bool = false)
    async throws(ClientError) -> PlacementForecast
  {
    let pairs = located.map { "\($0):\($1)" }.sorted().joined(separator: ",")
    let query = Self.query([
      ("located", pairs.isEmpty ? nil : pairs), ("repositories", checksRepositories ? "1" : nil),
    ])
    var question = Question("/v1/plan" + query, body: ByteBuffer(string: JSON.text(stack)))
    question.isReadOnly = true
    do throws(ClientError) {
      return try await document(PlacementForecast.self, question)
    } catch {
      if case .rejected(.tooLarge, let message) = error {
        return PlacementForecast(refusal: message)
      }
      throw error
    }
  }

  /// The last intents, or those after an index.
  public func history(after index: UInt64 = 0) async throws(ClientError) -> HistoryPage {
    try await view(HistoryPage.self, at: "/v1/history?after=\(index)")
  }

  /// The last purges that the operator may see.
  public func purges(limit: Int) async throws(ClientError) -> PurgeLog {
    try await view(PurgeLog.self, at: "/v1/purges?limit=\(limit)")
  }

  /// The backups in a database's repository, as one of its nodes reads it now.
  public func backups(ofDatabase name: String) async throws(ClientError) -> BackupList {
    try await document(BackupList.self, Question("/v1/databases/\(Self.escaped(name))/backups"))
  }

  /// - Parameter name: `stack/volume`.
  public func backups(ofVolume name: String) async throws(ClientError) -> BackupList {
    try await document(BackupList.self, Question(Self.backupsPath(ofVolume: name)))
  }

  /// The exports that the cluster has stored of itself.
  public func backupsOfCluster() async throws(ClientError) -> BackupList {
    try await document(BackupList.self, Question("/v1/cluster/backups"))
  }

  static func backupsPath(ofVolume name: String) -> String {
    "/v1/volumes/" + name.split(separator: "/").map { escaped(String($0)) }.joined(separator: "/")
      + "/backups"
  }

  /// The latest changes of a database's mode.
  ///
  /// - Throws: `ClientError.rejected` with `notFound` if there is no such database.
  public func history(ofDatabase name: String) async throws(ClientError) -> DatabaseHistory {
    try await view(DatabaseHistory.self, at: "/v1/databases/\(Self.escaped(name))/history")
  }

  /// The cluster's settings. It needs a quorum.
  public func settings() async throws(ClientError) -> SettingsStatus {
    try await document(SettingsStatus.self, Question("/v1/settings"))
  }

  /// The operations under way, and how this one has ended if it is not among them. It needs a quorum.
  public func operations(withResultOf id: String? = nil) async throws(ClientError) -> OperationList {
    try await document(OperationList.self, Question("/v1/operations" + Self.query([("id", id)])))
  }

  /// A job's recent runs.
  ///
  /// - Throws: `ClientError.rejected` with `notFound` if there is no such job.
  public func history(ofJob name: ServiceName) async throws(ClientError) -> JobHistory {
    try await view(JobHistory.self, at: "/v1/jobs/\(name)/history")
  }

  /// A document that a manager also gives without a quorum.
  private func view<Document: Decodable>(_ type: Document.Type, at path: String) async throws(ClientError)
    -> Document
  {
    try await document(type, Question(path, mayBeStale: true))
  }

  func document<Document: Decodable>(
    _ type: Document.Type, _ question: Question
  ) async throws(ClientError) -> Document {
    let bytes = try await ask(question)
    do {
      return try JSON.decode(type, from: bytes.readableBytesView)
    } catch {
      throw await levelRefusal() ?? .unreadable(error)
    }
  }

  static func query(_ parameters: [(name: String, value: String?)]) -> String {
    let pairs = parameters.compactMap { name, value in value.map { "\(name)=\(escaped($0))" } }
    return pairs.isEmpty ? "" : "?" + pairs.joined(separator: "&")
  }

  /// Percent-encodes all but the unreserved characters (RFC 3986, section 2.3).
  static func escaped(_ text: String) -> String {
    let digits = Array("0123456789ABCDEF".utf8)
    var bytes: [UInt8] = []
    for byte in text.utf8 {
      let character = Character(UnicodeScalar(byte))
      if character.isASCII, character.isLetter || character.isNumber || "-._~".contains(character) {
        bytes.append(byte)
      } else {
        bytes += [UInt8(ascii: "%"), digits[Int(byte >> 4)], digits[Int(byte & 15)]]
      }
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}
