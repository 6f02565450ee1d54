import Cluster
import Foundation
import PostgresServer
import Testing

extension RealServers {
  @Suite(.serialized) struct FencePermissions {
    @Test("a guard knows without a reload that the server cannot read a file of the fence")
    func unreadableFile() async throws {
      try await Lab.run { lab in
        try await lab.a.succeed(.initialize, epoch: 1)
        let directory = lab.a.directory
        for name in ["pg_hba.conf", "tercet.fence"] {
          let path = directory.data + "/" + name
          #expect(directory.canServerReadFence)
          chmod(path, 0o044)
          #expect(!directory.canServerReadFence)
          chmod(path, 0o600)
        }
      }
    }
  }
}
