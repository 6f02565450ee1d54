internal import Cluster
internal import Quantities

/// Bounds the bytes that short references in a stack's files stand for. `YAML` bounds aliases and merges.
final class ExpansionBudget {
  private let limit: Int
  private let subject: String
  private var total = 0
  /// An aliased value has one position and several paths.
  private var charges: [Place: Int] = [:]

  /// Four times the largest request that a manager accepts.
  static func references() -> ExpansionBudget {
    ExpansionBudget(limit: 16 << 20, subject: "the variables, files and definitions used up to here")
  }

  /// Secrets are uploaded one by one, up to the cluster's capacity.
  static func secrets() -> ExpansionBudget {
    ExpansionBudget(limit: SecretMap.maximumSecretBytes, subject: "the secrets and configs up to here")
  }

  private init(limit: Int, subject: String) {
    self.limit = limit
    self.subject = subject
  }

  /// Records that an element stands for this many bytes. An element that is read again counts once.
  ///
  /// - Returns: false if the limit is exceeded. The first such element gets an error, which ends the reading.
  func charge(_ bytes: Int, at element: Element) -> Bool {
    guard total <= limit else { return false }
    let place = element.place
    let known = charges[place] ?? 0
    guard bytes > known else { return true }
    charges[place] = bytes
    total += bytes - known
    guard total > limit else { return true }
    element.error(
      "\(subject) expand to more than \(SizeText(bytes: limit))",
      remedy: "put large values into an image or a volume, or split the stack")
    element.reading.abandon()
    return false
  }
}

extension Element {
  /// Counts bytes that the element brings in from elsewhere; false after an error.
  func expands(by bytes: Int) -> Bool { reading.references.charge(bytes, at: self) }

  /// A variable resolver that charges values to the budget. Beyond the limit they are empty, and parsing has
  /// failed.
  ///
  /// - Parameter bytes: the bytes already charged to the element.
  func countedVariables(after bytes: Int = 0) -> (String) -> String? {
    var bytes = bytes
    return { name in
      guard let value = reading.surroundings.variables(name) else { return nil }
      bytes += value.utf8.count
      return expands(by: bytes) ? value : ""
    }
  }
}
