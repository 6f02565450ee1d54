/// The part of `SecretMap.maximumSecretBytes` that is free. A deploy counts it once, and not for each of its secrets.
struct SecretRoom {
  private var freeBytes: Int

  init(in secrets: SecretMap) {
    let counted = secrets.values.lazy.flatMap(\.versions).filter { !$0.isPending }
    freeBytes = counted.reduce(SecretMap.maximumSecretBytes) { $0 - $1.content.bytes.count }
  }

  mutating func take(for version: StoredSecret.Version, of id: SecretID) throws(SecretRefusal) {
    guard version.content.bytes.count <= freeBytes else {
      throw SecretRefusal(
        "\(id): secrets and configs are limited to \(SecretMap.maximumSecretBytes >> 20) MiB in all; remove some"
      )
    }
    freeBytes -= version.content.bytes.count
  }
}
