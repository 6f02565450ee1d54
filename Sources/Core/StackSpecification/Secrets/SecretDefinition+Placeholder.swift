// A plan is one request, so it cannot carry the contents that a deploy uploads ahead. It sends their sizes.

extension SecretDefinition {
  private static let placeholderPrefix = "\(plannedVersion) "

  /// A definition whose content only states the size of this one's.
  package var placeholder: SecretDefinition {
    let text = Self.placeholderPrefix + "\(content?.bytes.count ?? 0)"
    return SecretDefinition(id, version: Self.plannedVersion, content: SecretContent(Array(text.utf8)))
  }

  /// The size that a placeholder states; nil for any other definition.
  package var placeholderBytes: Int? {
    guard version == Self.plannedVersion, let text = content?.text, text.hasPrefix(Self.placeholderPrefix),
      let bytes = Int(text.dropFirst(Self.placeholderPrefix.count))
    else { return nil }
    return min(max(bytes, 0), SecretContent.maximumBytes + 1)
  }
}
