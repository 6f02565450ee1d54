// MARK: The image names that belong to a stack

extension ImageName {
  /// Reserved for private use, so that nobody can publish an image under such a name.
  public static let buildRegistry = "tercet.internal"

  /// The image of a service that has `build` and no `image`, such as `tercet.internal/shop/web`.
  public static func ofBuild(stack: String, service: String) -> String {
    "\(buildRegistry)/\(pathComponent(stack))/\(pathComponent(service))"
  }

  public func belongs(toStack stack: String) -> Bool {
    repository.hasPrefix("\(Self.buildRegistry)/\(Self.pathComponent(stack))/")
  }

  /// Docker takes neither capitals nor most runs of separators. A hash keeps the names that had them apart.
  private static func pathComponent(_ name: String) -> String {
    let words = name.lowercased().split(omittingEmptySubsequences: false) { "._-".contains($0) }
    guard name != name.lowercased() || words.contains("") else { return name }
    return words.joined() + "--" + String(fnv1a(name.utf8), radix: 16)
  }
}
