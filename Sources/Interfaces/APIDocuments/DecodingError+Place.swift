extension DecodingError {
  /// The error and its place, as a path such as `intent.scale.replicas`.
  package var place: String {
    switch self {
    case .keyNotFound(let key, let context):
      "\(Self.path(context.codingPath + [key])): it is missing"
    case .typeMismatch(let type, let context):
      "\(Self.path(context.codingPath)): it must be \(Self.name(of: type))"
    case .valueNotFound(let type, let context):
      "\(Self.path(context.codingPath)): it must be \(Self.name(of: type)), not null"
    case .dataCorrupted(let context):
      "\(Self.path(context.codingPath)): \(context.debugDescription)"
    @unknown default: "the body cannot be read: \(self)"
    }
  }

  private static func path(_ keys: [any CodingKey]) -> String {
    guard !keys.isEmpty else { return "the body" }
    return keys.reduce("") { path, key in
      if let index = key.intValue { return "\(path)[\(index)]" }
      return path.isEmpty ? key.stringValue : "\(path).\(key.stringValue)"
    }
  }

  private static func name(of type: Any.Type) -> String {
    switch type {
    case is String.Type: "a text"
    case is any FixedWidthInteger.Type: "a whole number"
    case is Bool.Type: "true or false"
    case is [String: Any].Type: "an object"
    case is any Collection.Type: "a list"
    default: "an object"
    }
  }
}
