import NIOCore

/// One message of Postgres' frontend/backend protocol, version 3.0.
struct PostgresMessage: Sendable {
  /// The first byte of a client's message.
  enum Request {
    static let bind = UInt8(ascii: "B")
    static let close = UInt8(ascii: "C")
    static let describe = UInt8(ascii: "D")
    static let parse = UInt8(ascii: "P")
    static let password = UInt8(ascii: "p")
    static let query = UInt8(ascii: "Q")
    static let sync = UInt8(ascii: "S")
    static let terminate = UInt8(ascii: "X")
  }

  /// The first byte of a server's message.
  enum Response {
    static let authentication = UInt8(ascii: "R")
    static let closeComplete = UInt8(ascii: "3")
    static let commandComplete = UInt8(ascii: "C")
    static let dataRow = UInt8(ascii: "D")
    static let emptyQuery = UInt8(ascii: "I")
    static let error = UInt8(ascii: "E")
    static let notice = UInt8(ascii: "N")
    static let parameterStatus = UInt8(ascii: "S")
    static let parseComplete = UInt8(ascii: "1")
    static let readyForQuery = UInt8(ascii: "Z")
    static let rowDescription = UInt8(ascii: "T")
  }

  enum TransactionStatus: UInt8 {
    case idle = 0x49
    case open = 0x54
    case failed = 0x45
  }

  static let protocolVersion: Int32 = 3 << 16
  static let tlsRequest: Int32 = 80_877_103

  let type: UInt8
  /// The bytes after the type and the length.
  let body: ByteBuffer

  init(type: UInt8, body: ByteBuffer) {
    self.type = type
    self.body = body
  }

  init(type: UInt8, strings: [String]) {
    var body = ByteBuffer()
    for string in strings { body.writeNullTerminatedString(string) }
    self.init(type: type, body: body)
  }

  static func query(_ text: String) -> Self { Self(type: Request.query, strings: [text]) }
  static func close(statement: String) -> Self { Self(type: Request.close, strings: ["S" + statement]) }
  static func complete(_ tag: String) -> Self { Self(type: Response.commandComplete, strings: [tag]) }

  static func ready(_ status: TransactionStatus) -> Self {
    Self(type: Response.readyForQuery, body: ByteBuffer(integer: status.rawValue))
  }

  static func error(code: String, _ message: String) -> Self {
    Self(type: Response.error, strings: ["SERROR", "VERROR", "C" + code, "M" + message, ""])
  }

  /// A copy to keep. The body is otherwise a slice, which keeps the socket's whole read buffer alive.
  var detached: Self { Self(type: type, body: ByteBuffer(buffer: body)) }

  /// The leading strings of the body. Missing ones are empty.
  func strings(_ count: Int) -> [String] {
    var rest = body
    return (0..<count).map { _ in rest.readNullTerminatedString() ?? "" }
  }

  /// A field of an error or a notice, such as `C` for the SQLSTATE.
  func field(_ name: Unicode.Scalar) -> String {
    var rest = body
    while let key: UInt8 = rest.readInteger(), let value = rest.readNullTerminatedString() {
      if key == UInt8(ascii: name) { return value }
    }
    return ""
  }

  /// The prepared statement that a client's message names.
  var statement: String? {
    switch type {
    case Request.parse: return strings(1)[0]
    case Request.bind: return strings(2)[1]
    case Request.describe, Request.close:
      var rest = body
      return rest.readInteger() == UInt8(ascii: "S") ? rest.readNullTerminatedString() : nil
    default: return nil
    }
  }

  /// The columns of a data row in text format. NULL is empty.
  var columns: [String] {
    var rest = body
    let count: UInt16 = rest.readInteger() ?? 0
    return (0..<count).map { _ in
      let length: Int32 = rest.readInteger() ?? 0
      return rest.readString(length: max(0, Int(length))) ?? ""
    }
  }
}
