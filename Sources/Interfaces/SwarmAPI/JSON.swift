internal import Foundation
internal import NIOCore

/// A JSON value. Documents are written as dictionary literals with Docker's keys; nil values are left out.
enum JSON: Equatable, Sendable {
  case null
  case bool(Bool)
  case integer(Int64)
  case number(Double)
  case string(String)
  case array([JSON])
  case object([String: JSON])

  /// For literals inside literals.
  init(_ literal: JSON) { self = literal }

  init?(parsing bytes: ByteBuffer) {
    guard let value = try? JSONDecoder().decode(JSON.self, from: Data(bytes.readableBytesView)) else {
      return nil
    }
    self = value
  }

  var bytes: ByteBuffer {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    guard let data = try? encoder.encode(self) else {
      preconditionFailure("only non-finite numbers cannot be encoded, and parsing yields none")
    }
    return ByteBuffer(bytes: data + [UInt8(ascii: "\n")])
  }

  /// Only an object has members, and takes new ones.
  subscript(key: String) -> JSON? {
    get { if case .object(let members) = self { members[key] } else { nil } }
    set {
      guard case .object(var members) = self else { return }
      // With a second reference, the dictionary would be copied for each member that is set.
      self = .null
      members[key] = newValue
      self = .object(members)
    }
  }

  /// Appends to an array, or replaces members of an object.
  func merging(_ other: JSON) -> JSON {
    switch (self, other) {
    case (.array(let own), .array(let added)): .array(own + added)
    case (.object(let own), .object(let added)): .object(own.merging(added) { $1 })
    default: other
    }
  }
}

extension JSON: Codable {
  init(from decoder: any Decoder) throws {
    let container = try decoder.singleValueContainer()
    if container.decodeNil() {
      self = .null
    } else if let value = try? container.decode(String.self) {
      self = .string(value)
    } else if let value = try? container.decode(Bool.self) {
      self = .bool(value)
    } else if let value = try? container.decode(Int64.self) {
      self = .integer(value)
    } else if let value = try? container.decode(Double.self) {
      self = .number(value)
    } else if let value = try? container.decode([JSON].self) {
      self = .array(value)
    } else {
      self = .object(try container.decode([String: JSON].self))
    }
  }

  func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    switch self {
    case .null: try container.encodeNil()
    case .bool(let value): try container.encode(value)
    case .integer(let value): try container.encode(value)
    case .number(let value): try container.encode(value)
    case .string(let value): try container.encode(value)
    case .array(let value): try container.encode(value)
    case .object(let value): try container.encode(value)
    }
  }
}

protocol JSONConvertible {
  var json: JSON { get }
}

extension JSON: JSONConvertible, ExpressibleByDictionaryLiteral {
  init(dictionaryLiteral members: (String, (any JSONConvertible)?)...) {
    self = .object(Dictionary(uniqueKeysWithValues: members).compactMapValues { $0?.json })
  }

  var json: JSON { self }
}

extension Bool: JSONConvertible { var json: JSON { .bool(self) } }
extension Int: JSONConvertible { var json: JSON { .integer(Int64(self)) } }
extension Int64: JSONConvertible { var json: JSON { .integer(self) } }
extension Double: JSONConvertible { var json: JSON { .number(self) } }
extension String: JSONConvertible { var json: JSON { .string(self) } }
extension Array: JSONConvertible where Element: JSONConvertible { var json: JSON { .array(map(\.json)) } }
extension [String: String]: JSONConvertible { var json: JSON { .object(mapValues(\.json)) } }
