import APIDocuments
import Testing

@testable import Monitoring

@Suite("The disks of a node")
struct DiskWatchTests {
  @Test("containerd's directory is listed only if it has a disk of its own")
  func containerd() {
    let others = [(use: "manager", path: "/"), (use: "docker", path: "/")]
    #expect(DiskWatch.read(others, containerd: "/").map(\.use) == ["manager,docker"])
    #expect(DiskWatch.read(others, containerd: "/dev").map(\.use) == ["manager,docker", "containerd"])
  }
}
