public import APIDocuments
import AsyncHTTPClient
import NIOCore

extension OperatorClient {
  public func access() async throws(ClientError) -> AccessList {
    try await document(AccessList.self, Question("/v1/access"))
  }

  public func createToken(_ request: TokenRequest) async throws(ClientError) -> TokenReply {
    try await requireMinimumLevel()
    return try await document(TokenReply.self, Self.post("/v1/tokens", request))
  }

  /// Do not trust the answer until it matches a token's pin.
  public func authority() async throws(ClientError) -> AuthorityDocument {
    try await document(AuthorityDocument.self, Question("/v1/authority"))
  }

  /// Safe to repeat with the same keys.
  public func join(_ request: JoinRequest) async throws(ClientError) -> JoinReply {
    try await document(JoinReply.self, Self.post("/v1/join", request))
  }

  /// The membership, which only nodes ask for.
  public func membership() async throws(ClientError) -> NodeMembership {
    try await document(NodeMembership.self, Question("/v1/membership"))
  }

  /// Renews a worker's certificate. With another address than before, the worker moves to it.
  public func renewCertificate(address: String? = nil) async throws(ClientError) -> RenewedCertificate {
    try await document(
      RenewedCertificate.self, Self.post("/v1/certificate", RenewalRequest(address: address)))
  }

  /// For admins: renews a node's certificate, which may have expired.
  public func renew(certificate: String, address: String?) async throws(ClientError) -> RenewedCertificate {
    let request = RenewalRequest(certificate: certificate, address: address)
    return try await document(RenewedCertificate.self, Self.post("/v1/authority/renew", request))
  }

  /// - Parameters:
  ///   - probes: whether the node measures its disks and its links, which takes seconds.
  ///   - programs: whether it asks its programs for their versions.
  /// - Throws: `NodeFailure`.
  public func inspect(_ node: Manager, probes: Bool, programs: Bool = false) async throws -> NodeInspection {
    let query = Self.query([("probe", probes ? "1" : nil), ("programs", programs ? "1" : nil)])
    return try await document(
      "/v1/inspection" + query, nil, at: node, within: .seconds(probes ? 60 : 5))
  }

  /// - Throws: `NodeFailure`.
  public func missingPaths(among paths: [String], at node: Manager) async throws -> [String] {
    let reply: HostPaths = try await document(
      "/v1/missing-paths", .bytes(ByteBuffer(string: JSON.text(HostPaths(paths)))), at: node,
      within: .seconds(5))
    return reply.paths
  }

  /// The named volumes in which the node has files.
  ///
  /// - Throws: `NodeFailure`.
  public func filledVolumes(among sources: [String], at node: Manager) async throws -> VolumeNames {
    try await document(
      "/v1/filled-volumes", .bytes(ByteBuffer(string: JSON.text(VolumeNames(sources)))), at: node,
      within: .seconds(5))
  }

  /// Has a drained node restart the programs that run replaced files.
  ///
  /// - Throws: `NodeFailure`.
  public func restartDuePrograms(at node: Manager) async throws -> RestartReply {
    try await document("/v1/restarts", .bytes(ByteBuffer()), at: node, within: .minutes(15))
  }

  private static func post(_ path: String, _ document: some Encodable) -> Question {
    var question = Question(path, body: ByteBuffer(string: JSON.text(document)))
    // A failure must not refer the operator to `tercet log`.
    question.isReadOnly = true
    return question
  }
}
