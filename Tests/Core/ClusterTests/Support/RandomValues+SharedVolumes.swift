@testable import Cluster

extension RandomValues {
  mutating func sharedVolumeSpecification() -> SharedVolumeSpecification {
    var specification = SharedVolumeSpecification(name: text(), source: text(), database: text())
    specification.secret = optional { $0.text() }
    return specification
  }

  mutating func fileStore() -> FileStore {
    FileStore(name: text(), login: text(), password: text(), isDeleted: bool())
  }

  mutating func sharedVolume() -> SharedVolume {
    var volume = SharedVolume(
      stack: text(), specification: sharedVolumeSpecification(), secret: text(), generation: uint())
    volume.isDeclared = bool()
    volume.data = optional { SharedVolume.DataIdentity(systemIdentifier: $0.uint(), since: $0.uint()) }
    volume.isInForce = bool()
    volume.isDeleted = bool()
    volume.fill = optional {
      SharedVolume.Fill(
        attempt: $0.optional { $0.fillAttempt() }, failures: $0.int(),
        lastFailure: $0.optional { $0.failure() },
        stopsInVain: $0.int())
    }
    return volume
  }

  private mutating func fillAttempt() -> SharedVolume.Attempt {
    SharedVolume.Attempt(
      id: uint(), token: text(), node: text(), origin: optional { $0.mount() }, phase: raw(2),
      stopsServices: bool())
  }

  mutating func sharingChange() -> SharingChange {
    switch below(5) {
    case 0: .delete
    case 1: .beginAttempt(node: text())
    case 2: .endStep(text(), backupOutcome())
    case 3: .found(generation: uint(), isFilled: bool())
    default: .deleted
    }
  }

  mutating func mountObservation() -> MountObservation {
    var mount = MountObservation(
      id: SharedMount.ID(source: text(), generation: uint()), instance: text(), address: text(),
      condition: raw(5))
    mount.message = failure()
    mount.root = text()
    mount.usedBytes = optional { $0.int64() }
    return mount
  }
}
