import APIDocuments
import Cluster
import DockerEngine
import ManagerRuntime
import VolumeStore

/// The node's copies of volumes as the operator API sees them. The state and the labels of Docker's volumes name them, so
/// no request can make the node look anywhere else.
struct NodeVolumes {
  let engine: DockerEngine
  let node: String
  let state: State
  let store: VolumeCopies
  /// A name with placeholders is left out, because it stands for volumes that only their labels show.
  let recordedSources: Set<String>
  /// The host paths that services mount.
  let mountedPaths: [String]

  init(_ engine: DockerEngine, node: String, state: State) {
    self.engine = engine
    self.node = node
    self.state = state
    let known = Set(state.localVolumes.keys + state.services.values.flatMap(\.localVolumes))
    recordedSources = known.filter { !$0.contains("{") }
    mountedPaths = state.mountedHostPaths
    store = VolumeCopies(
      host: EngineVolumes(engine), plan: state.volumePlan(on: node),
      mounted: known.union(mountedPaths).filter { $0.hasPrefix("/") }.sorted())
  }

  func list(measuringFor seconds: Int) async throws -> VolumeCopyList {
    let named = try await namedVolumes()
    var copies: [VolumeCopy] = []
    for source in sources(with: named) {
      do {
        copies += try await self.copies(of: source)
      } catch let error where !(error is DockerError) {
        copies.append(absence(of: source, "\(error)"))
      }
    }
    // The containers are read before the kept volumes: a container that is gone by then has left its volume
    // among them.
    let stopping = try await engine.servicesWithContainers().filter { !state.services.has($0) }
    var anonymous = try await anonymousVolumes()
    let sizes = await VolumeCopies.sizes(
      of: copies.filter { !$0.isEmpty }.compactMap(\.path) + anonymous.map(\.path), within: .seconds(seconds))
    for (place, copy) in copies.enumerated() {
      copies[place].bytes = copy.isEmpty ? 0 : copy.path.flatMap { sizes[$0] }
    }
    for place in anonymous.indices { anonymous[place].bytes = sizes[anonymous[place].path] }
    var list = VolumeCopyList(copies: copies)
    list.engineVolumes = try await engineVolumes(named)
    list.anonymousVolumes = anonymous
    list.stoppingServices = stopping.map(\.description)
    return list
  }

  func delete(_ order: CopyDeletion) async throws {
    guard sources(with: try await namedVolumes()).contains(order.source) else {
      throw VolumeError("there is no volume \(order.source.prefix(255))")
    }
    try await store.delete(order.path, of: order.source)
  }

  /// Docker's volumes that the cluster has created, or has a record of.
  func namedVolumes() async throws -> [NamedVolume] {
    try await engine.namedVolumes().filter { $0.isOwn || recordedSources.contains($0.name) }
  }

  private func sources(with named: [NamedVolume]) -> [String] {
    recordedSources.union(named.filter(\.isDirectory).map(\.name)).sorted()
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

extension State {
  /// The host paths that services mount, directly or as a volume's device.
  var mountedHostPaths: [String] {
    services.values.flatMap(\.specification.template.mounts).map { mount -> String in
      guard case .volume(let options) = mount.kind else { return mount.source }
      return Mount.boundDirectory(in: options) ?? mount.source
    }.filter { $0.hasPrefix("/") }
  }
}
