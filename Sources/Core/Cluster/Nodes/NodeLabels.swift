public import WireFormat

/// `tercet node label`: changes the labels that operators have set on a node.
public struct LabelChange: Hashable, Codable, Sendable {
  public var node: String
  public var set: [Setting]
  /// Names.
  public var remove: [String]

  public static let maximumLabels = 100
  /// Of one name, and of one value.
  public static let maximumBytes = 255

  public init(node: String, set: [Setting] = [], remove: [String] = []) {
    self.node = node
    self.set = set
    self.remove = remove
  }

  /// Without the values, which may be anything.
  var summary: String {
    "label node \(node): "
      + (set.map { "set \($0.name)" } + remove.map { "remove \($0)" }).joined(separator: ", ")
  }
}

extension Node {
  /// The labels of its configuration and those set by command, which win. Sorted by name.
  public var labels: [Setting] {
    guard let assignedLabels else { return description.labels }
    return (description.labels.filter { assignedLabels[$0.name] == nil } + assignedLabels).sortedByName()
  }

  public func label(_ name: String) -> String? { assignedLabels?[name] ?? description.labels[name] }
}

extension NodeMap {
  mutating func change(_ change: LabelChange) -> Outcome {
    guard let node = self[change.node] else { return .refused(reason: "there is no node \(change.node)") }
    var labels = node.assignedLabels ?? []
    for name in change.remove where labels[name] == nil && node.description.labels[name] != nil {
      return .refused(reason: "label \(name) comes from tercetd.yaml on node \(node.name); remove it there")
    }
    labels.removeAll { change.remove.contains($0.name) }
    let tooMany = "a node may have at most \(LabelChange.maximumLabels) labels set by command"
    for label in change.set {
      if let reason = Self.refusal(of: label) { return .refused(reason: reason) }
      labels = labels.filter { $0.name != label.name } + [label]
      guard labels.count <= LabelChange.maximumLabels else { return .refused(reason: tooMany) }
    }
    let assigned = labels.isEmpty ? nil : labels.sortedByName()
    guard assigned != node.assignedLabels else { return .unchanged }
    update(node.name) { $0.assignedLabels = assigned }
    return .accepted
  }

  /// Only a label that a constraint can name is of use.
  private static func refusal(of label: Setting) -> String? {
    guard Swift.max(label.name.utf8.count, label.value.utf8.count) <= LabelChange.maximumBytes else {
      return "a label's name and value may have at most \(LabelChange.maximumBytes) bytes each"
    }
    let isPlain = label.name.unicodeScalars.allSatisfy {
      $0.isASCII && ($0.properties.isAlphabetic || "0123456789-_./".unicodeScalars.contains($0))
    }
    guard isPlain, !label.name.isEmpty else {
      return "a label's name consists of letters, digits and the characters - _ . /"
    }
    guard !label.value.unicodeScalars.contains(where: { $0.properties.generalCategory == .control }) else {
      return "the value of label \(label.name) contains a control character"
    }
    return nil
  }
}

extension LabelChange: WireRecord {
  public static let blank = Self(node: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &node)
    coder.field(2, &set)
    coder.field(3, &remove)
  }
}
