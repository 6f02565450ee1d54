internal import YAMLReader

/// The position of an element. Unlike an element, it does not keep its `Reading` alive.
struct Place: Hashable, Comparable {
  let fileIndex: Int
  let line: Int
  let column: Int
  let path: String

  static func < (left: Place, right: Place) -> Bool {
    (left.fileIndex, left.line, left.column, left.path) < (
      right.fileIndex, right.line, right.column, right.path
    )
  }
}

extension Element {
  var place: Place {
    Place(
      fileIndex: reading.fileIndex, line: node.position?.line ?? 1, column: node.position?.column ?? 1,
      path: path)
  }
}
