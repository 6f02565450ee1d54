import APIDocuments
import Cluster
import DockerEngine
import ManagerRuntime
import VolumeStore

/// The node's copies of volumes as the operator API sees them. The state names the volumes, so no request can make the
/// node look anywhere else.
struct NodeVolumes {
  private let node: String
  private let state: State
  private let store: VolumeCopies
  /// A name with placeholders stands for volumes that only their tasks know.
  private let sources: [String]

  init(_ engine: DockerEngine, node: String, state: State) {
    self.node = node
    self.state = state
    let known = Set(state.localVolumes.keys + state.services.values.flatMap(\.localVolumes))
    sources = known.filter { !$0.contains("{") }.sorted()
    let paths = state.services.values.flatMap(\.specification.template.mounts).map { mount -> String in
      guard case .volume(let options) = mount.kind else { return mount.source }
      return Mount.boundDirectory(in: options) ?? mount.source
    }
    store = VolumeCopies(
      host: EngineVolumes(engine), plan: state.volumePlan(on: node),
      mounted: known.union(paths).filter { $0.hasPrefix("/") }.sorted())
  }

  func list(measuringFor seconds: Int) async throws -> VolumeCopyList {
    var copies: [VolumeCopy] = []
    for source in sources {
      do {
        copies += try await self.copies(of: source)
      } catch let error where !(error is DockerError) {
        copies.append(absence(of: source, "\(error)"))
      }
    }
    let sizes = await VolumeCopies.sizes(
      of: copies.filter { !$0.isEmpty }.compactMap(\.path), within: .seconds(seconds))
    for (place, copy) in copies.enumerated() {
      copies[place].bytes = copy.isEmpty ? 0 : copy.path.flatMap { sizes[$0] }
    }
    return VolumeCopyList(copies: copies)
  }

  func delete(_ order: CopyDeletion) async throws {
    guard sources.contains(order.source) else {
      throw VolumeError("there is no volume \(order.source.prefix(255))")
    }
    try await store.delete(order.path, of: order.source)
  }

  private func copies(of source: String) async throws -> [VolumeCopy] {
    let proof = state.storage.proof(ofVolume: source, on: node)
    func mismatch(_ mark: VolumeMark) -> String? {
      guard let proof, proof.isHome, case .mismatch(let reason) = proof.verdict(on: mark) else { return nil }
      return reason
    }
    var copies: [VolumeCopy] = []
    for found in try await store.copies(of: source) {
      var copy = VolumeCopy(source: source, node: node, kind: .volume, path: found.path)
      copy.isEmpty = found.isEmpty
      copy.obstacle = found.obstacle
      var mark = VolumeMark.unmarkable
      if let proof { mark = try await store.mark(of: found, for: proof) }
      if case .epoch(let epoch) = mark { copy.epoch = epoch }
      switch found.role {
      case .volume: copy.problem = mismatch(mark)
      case .restored: copy.kind = .restored
      case .kept(_, let origin):
        copy.kind = .kept
        copy.doubt =
          switch origin {
          case .superseded: nil
          case .displaced: found.isEmpty ? nil : "it may have files that no move or restore has carried over"
          case .unknown: "it has no mark: an earlier release has set it aside, or a user made it"
          }
      }
      copies.append(copy)
    }
    guard copies.first?.kind != .volume, let reason = mismatch(.absent) else { return copies }
    return [absence(of: source, reason)] + copies
  }

  private func absence(of source: String, _ reason: String) -> VolumeCopy {
    var copy = VolumeCopy(source: source, node: node, kind: .volume, path: nil)
    copy.problem = reason
    return copy
  }
}
