public import APIDocuments
public import APITransport
public import Cluster
public import NIOCore

/// The operator API's access to the node's own Docker engine. No call goes through the Raft log. Error
/// descriptions are shown to operators and hold no secret.
public protocol EngineGateway: Sendable {
  func images(_ query: ImageQuery, in state: State) async throws -> NodeImages
  func digest(of image: String, login: RegistryLogin?) async -> DigestReply
  /// Streams the output of `docker save` into the engine.
  func load<Archive: AsyncSequence & Sendable>(_ archive: Archive, named name: String) async throws
    -> NodeImage
  where Archive.Element == ByteBuffer
  func heldLayers(among layers: [String], of name: String) async throws -> LayerList
  /// Works like `load`, for an archive without the held layers. It sets no other tag than `name`.
  func assemble<Archive: AsyncSequence & Sendable>(_ archive: Archive, named name: String) async throws
    -> NodeImage
  where Archive.Element == ByteBuffer
  func claim(_ claim: ImageClaim, of name: String) async throws
  func offer(of image: ImageRequest) async throws -> ImageOffer
  /// Passes on the output of `docker save`. The next chunk is read when `write` has returned.
  func save(_ image: ImageRequest, write: (ByteBuffer) async -> Void) async throws
  func storedImages(in state: State) async throws -> ImageList
  /// Removes the unused images that Tercet fetched, however recently.
  func pruneImages(in state: State) async throws -> ImageList

  /// The named volumes in which the node has files.
  func filledVolumes(among sources: [String]) async throws -> VolumeNames
  /// The node's directories with data of the state's volumes.
  func volumeCopies(in state: State, measuringFor seconds: Int) async throws -> VolumeCopyList
  func delete(_ order: CopyDeletion, in state: State) async throws
  /// - Parameter currentState: returns a state with everything that was committed before it was called.
  func delete(_ order: VolumeDeletion, currentState: () async throws -> State) async throws

  /// The ended tasks of the state's services, with their containers' output: the last five of each slot, and all
  /// that have ended since a time, also of removed services.
  func endedTasks(in state: State, sinceMilliseconds: Int64?) async -> [EndedTask]

  /// Runs a command to its end. The next frame is read when `send` has returned.
  func exec(_ request: ExecRequest, in task: DesiredTask, send: (ExecFrame) async -> Void) async
  /// Runs a command in a one-off container. Cancelling stops and removes it.
  func run(_ request: ExecRequest, as launch: TaskLaunch, send: (ExecFrame) async -> Void) async
  /// - Returns: false if the session has ended.
  func write(_ input: ByteBuffer, closing: Bool, toSession session: String) async -> Bool
  /// - Returns: false if the session has ended.
  func resize(session: String, rows: Int, columns: Int) async -> Bool
}
