import NIOCore

/// JuiceFS's two statements that carry a block (pkg/object/sql.go), and equivalent forms of them that cost less. They are
/// recognised by their exact text, so those of another release would only be slower.
enum BlockStatement {
  /// The statement has the block as two parameters. The relay sends the second as NULL, which halves the
  /// traffic between zones.
  case put
  /// JuiceFS's SQL library copies a `bytea` byte by byte through reflection, at 10 MB/s, and a string at once. So the
  /// relay describes the block's column as `text`, and has the server send its raw bytes.
  case get

  private static let insertion =
    "INSERT INTO jfs_blob(key, size,modified, data) VALUES($1, $2, $3,$4 ) ON CONFLICT (key) DO UPDATE SET size=$5,"
  private static let selection =
    #"SELECT "id", "key", "size", "modified", "data" FROM "jfs_blob" WHERE "key"=$1 LIMIT 1"#
  private static let selectedColumns = 5
  private static let textType: UInt32 = 25
  private static let binaryFormat: Int16 = 1

  init?(parse: PostgresMessage) {
    switch parse.strings(2)[1] {
    case Self.insertion + "data=$6": self = .put
    case Self.selection: self = .get
    default: return nil
    }
  }

  /// The server's form of a client's message that names this statement.
  func rewriting(request message: PostgresMessage) -> PostgresMessage {
    switch (self, message.type) {
    case (.put, PostgresMessage.Request.parse):
      var rest = message.body
      var body = ByteBuffer()
      body.writeNullTerminatedString(rest.readNullTerminatedString() ?? "")
      _ = rest.readNullTerminatedString()
      body.writeNullTerminatedString(Self.insertion + "data=coalesce($6, excluded.data)")
      body.writeBuffer(&rest)
      return PostgresMessage(type: message.type, body: body)
    case (.put, PostgresMessage.Request.bind):
      guard var bind = BindMessage(message), bind.values.count == 6, bind.values[5] == bind.values[3] else {
        return message
      }
      bind.values[5] = nil
      return bind.message
    case (.get, PostgresMessage.Request.bind):
      guard var bind = BindMessage(message) else { return message }
      // No format stands for text, and one for all columns.
      if bind.resultFormats.count < Self.selectedColumns {
        bind.resultFormats = Array(repeating: bind.resultFormats.first ?? 0, count: Self.selectedColumns)
      }
      bind.resultFormats[Self.selectedColumns - 1] = Self.binaryFormat
      return bind.message
    default: return message
    }
  }

  /// The client's form of a message in the answer to this statement.
  func rewriting(response message: PostgresMessage) -> PostgresMessage {
    guard self == .get, message.type == PostgresMessage.Response.rowDescription else { return message }
    // The last column's description ends with its type, and 8 bytes for its size, modifier and format.
    var body = message.body
    body.setInteger(Self.textType, at: body.writerIndex - 12)
    return PostgresMessage(type: message.type, body: body)
  }
}
