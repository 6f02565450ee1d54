import Cluster
import Foundation
import Testing

@testable import DockerEngine

@Suite("the engine's answers")
struct AnswerTests {
  private static func decode<Value: Decodable>(_ type: Value.Type, _ text: String) throws -> Value {
    try JSONDecoder().decode(type, from: Data(text.utf8))
  }

  /// Copies of a JSON object with one field, at any depth, removed or set to null; each with that field's path.
  private static func variants(of value: Any) -> [(path: String, value: Any)] {
    if let list = value as? [Any], let first = list.first {
      return variants(of: first).map { ($0.path, [$0.value]) }
    }
    guard let object = value as? [String: Any] else { return [] }
    return object.flatMap { key, member -> [(path: String, value: Any)] in
      let inner: [(String, Any?)] = variants(of: member).map { ("\(key).\($0.path)", $0.value) }
      return ([(key, nil), (key, NSNull())] + inner).map { path, replacement in
        var copy = object
        copy[key] = replacement
        return (path, copy)
      }
    }
  }

  /// The fields without which the answer cannot be decoded.
  private static func required(_ type: (some Decodable).Type, _ text: String) throws -> [String] {
    _ = try decode(type, text)
    let failing = try variants(of: JSONSerialization.jsonObject(with: Data(text.utf8))).filter {
      let data = try JSONSerialization.data(withJSONObject: $0.value)
      return (try? JSONDecoder().decode(type, from: data)) == nil
    }
    return Set(failing.map(\.path)).sorted()
  }

  @Test("a null, missing or unknown field is no error unless it is needed")
  func tolerance() throws {
    let container = """
      "Id": "1", "New": 1, "HostConfig": {"NetworkMode": "n"}, "NetworkSettings": {"Networks": {"n": {"IPAddress": ""}}},
      "Mounts": [{"Source": "/a", "Destination": "/b", "RW": true}]
      """
    let summary = #"{\#(container), "Names": ["/a"], "State": "running", "Status": "Up", "Labels": {}}"#
    #expect(try Self.required(ContainerSummary.self, summary) == ["Id", "State"])
    let details = """
      {\(container), "Name": "/a", "Config": {"Labels": {}, "Env": [], "Tty": false, "StopTimeout": 1},
       "State": {"Status": "exited", "Pid": 0, "ExitCode": 0, "OOMKilled": false, "Error": "", "StartedAt": "",
                 "Health": {"Status": "healthy"}}}
      """
    #expect(try Self.required(ContainerDetails.self, details) == ["Config", "Id", "State", "State.Status"])
    let network =
      #"{"Id": "1", "Name": "n", "Created": "", "Scope": "swarm", "Attachable": false, "Labels": {}}"#
    #expect(try Self.required(NetworkSummary.self, network) == ["Id", "Name"])
    #expect(try Self.required(ImageDetails.self, Self.classic) == ["Id"])
    #expect(try Self.required(EngineInformation.self, Self.information) == [])
  }

  @Test(
    "only the containerd store before Docker 28.1 deletes the image that a load replaces",
    arguments: [
      ("26.1.5+dfsg1", true, true), ("28.0.4", true, true), ("28.1.0", true, false), ("26.1.5", false, false),
    ])
  func replacedImages(version: String, isContainerd: Bool, deletes: Bool) throws {
    let status = isContainerd ? #"[["driver-type", "io.containerd.snapshotter.v1"]]"# : "null"
    let text = #"{"ServerVersion": "\#(version)", "DriverStatus": \#(status)}"#
    #expect(try Self.decode(EngineInformation.self, text).deletesReplacedImages == deletes)
  }

  @Test("a container that ended without an exit code has not succeeded")
  func missingExitCode() throws {
    #expect(try Self.decode(ContainerDetails.State.self, #"{"Status": "exited"}"#).exitCode != 0)
  }

  @Test(
    "a failed pull is recognised with or without the deprecated field",
    arguments: [
      (#"{"error": "no"}"#, "no"), (#"{"error": "", "errorDetail": {"message": "no"}}"#, "no"),
      (#"{"errorDetail": {"message": "no"}}"#, "no"), (#"{"status": "Pulling", "error": ""}"#, nil),
    ] as [(String, String?)])
  func pullFailure(line: String, failure: String?) throws {
    #expect(try Self.decode(PullLine.self, line).failure == failure)
  }

  private static let information = """
    {"ServerVersion": "29.1.0", "DockerRootDir": "/d", "FirewallBackend": {"Driver": "nftables"},
     "DriverStatus": [["driver-type", "io.containerd.snapshotter.v1"]]}
    """

  @Test("the image store and the firewall backend are read, also from an engine that names neither")
  func settings() throws {
    let new = try Self.decode(EngineInformation.self, Self.information)
    #expect(new.usesContainerdStore && new.firewallBackend == "nftables")
    let old = try Self.decode(EngineInformation.self, #"{"DriverStatus": [["Backing Filesystem", "extfs"]]}"#)
    #expect(!old.usesContainerdStore && old.firewallBackend == "iptables")
  }

  private static let classic = """
    {"Id": "sha256:c", "RepoTags": ["web:1"], "RepoDigests": ["web@sha256:m"], "Size": 1, "Architecture": "amd64",
     "Created": "2026-01-01T00:00:00.5Z", "RootFS": {"Type": "layers", "Layers": ["sha256:l"]},
     "Config": {"Hostname": "", "User": "", "Env": ["V=1"], "Cmd": null, "Labels": null, "Image": "sha256:p"}}
    """
  private static let containerd = """
    {"Id": "sha256:m", "RepoTags": ["web:1"], "RepoDigests": ["web@sha256:m"], "Size": 2, "Architecture": "amd64",
     "Created": "2026-01-01T00:00:00.5Z", "RootFS": {"Layers": ["sha256:l"]}, "Config": {"Env": ["V=1"]}}
    """

  @Test("only the classic store's digest of a tag shows that a registry has the image")
  func origin() throws {
    #expect(try Self.decode(ImageDetails.self, Self.classic).registryDigests == ["web@sha256:m"])
    let tagged = try Self.decode(ImageDetails.self, Self.containerd)
    #expect(tagged.registryDigests.isEmpty && tagged.hasManifestID)
  }

  @Test("a pull by digest is not a tag", arguments: ["web:1@sha256:m", "web@sha256:m"])
  func pullByDigest(name: String) throws {
    let image = try Self.decode(ImageDetails.self, Self.containerd.replacing("web:1", with: name))
    #expect(image.tags.isEmpty && image.registryDigests == ["web@sha256:m"])
    #expect(image.serves(ImageRequest("web:1", pin: ImagePin(digest: "sha256:m")), on: "a", nil))
  }

  @Test("one build has one fingerprint in both stores, and another build has another")
  func fingerprints() throws {
    let fingerprint = try #require(try Self.decode(ImageDetails.self, Self.classic).fingerprint)
    #expect(try Self.decode(ImageDetails.self, Self.containerd).fingerprint == fingerprint)
    for (old, new) in [("V=1", "V=2"), ("sha256:l", "sha256:k"), ("00.5Z", "00.6Z"), ("amd64", "arm64")] {
      let other = try Self.decode(ImageDetails.self, Self.containerd.replacing(old, with: new)).fingerprint
      #expect(other != nil && other != fingerprint, "\(new)")
    }
    #expect(try Self.decode(ImageDetails.self, #"{"Id": "sha256:c"}"#).fingerprint == nil)
  }
}
