package import Cluster
internal import Foundation
internal import Support

/// The logins saved by `docker login`. They are read for each pull, because registry tokens change.
package struct RegistryCredentials: Sendable {
  let file: String

  package init(file: String) { self.file = file }

  private struct Configuration: Decodable {
    let auths: [String: Login]?

    struct Login: Decodable {
      /// `user:password` in base64.
      let auth: String?
    }
  }

  /// The header `X-Registry-Auth` for the image's registry; nil without a login for it.
  package func header(forImage image: String) -> String? {
    guard let data = bytes(ofFile: file).map({ Data($0) }),
      let logins = try? JSONDecoder().decode(Configuration.self, from: data).auths
    else { return nil }
    let registry = Self.registry(ofImage: image)
    guard let auth = logins[registry]?.auth ?? logins["https://\(registry)"]?.auth,
      let decoded = Data(base64Encoded: auth)
    else { return nil }
    let login = String(decoding: decoded, as: UTF8.self).split(separator: ":", maxSplits: 1).map(String.init)
    guard login.count == 2 else { return nil }
    return Self.header(RegistryLogin(registry: registry, username: login[0], secret: login[1]))
  }

  package static func header(_ login: RegistryLogin) -> String? {
    var fields =
      login.username.isEmpty
      ? ["identitytoken": login.secret] : ["username": login.username, "password": login.secret]
    fields["serveraddress"] = login.registry
    return (try? JSONEncoder().encode(fields))?.base64EncodedString()
      .replacing("+", with: "-").replacing("/", with: "_")
  }

  /// The first part of the name if it is a host name, otherwise Docker Hub.
  package static func registry(ofImage image: String) -> String { ImageName(image).registry }
}
