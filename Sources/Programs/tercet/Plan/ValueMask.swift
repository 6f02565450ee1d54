import StackFile

/// Decides which values a plan shows. A plan often ends up in a CI log, so it hides free text that may hold a secret.
struct ValueMask {
  static let text = "(hidden)"

  private let inserted: InsertedValues
  /// A mount does not say which of the file's volumes has given it its options.
  private let hasInsertedVolumeOption: Bool
  /// The path of the resource in the stack file.
  private var scope = ""

  init(_ inserted: InsertedValues) {
    self.inserted = inserted
    hasInsertedVolumeOption = inserted.paths.contains { path in
      guard path.hasPrefix("volumes.") else { return path.contains("].volume.labels") }
      return path.contains(".driver_opts") || path.contains(".labels")
    }
  }

  /// - Parameter path: such as `services.web`.
  func within(_ path: String) -> ValueMask {
    var mask = self
    mask.scope = path
    return mask
  }

  /// Whether to hide a value of the stack file.
  func hidesNew(_ attribute: Attribute) -> Bool {
    guard attribute.isFreeText, !attribute.isSecret else { return attribute.isSecret }
    if attribute.key.hasPrefix("volumes.") { return hasInsertedVolumeOption }
    return inserted.contains("\(scope).\(attribute.key)")
  }

  /// Whether to hide a deployed value. The cluster does not know whether a variable has supplied it.
  func hidesOld(_ attribute: Attribute) -> Bool { attribute.isSecret || attribute.isFreeText }
}
