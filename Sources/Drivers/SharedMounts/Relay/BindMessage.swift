import NIOCore

/// The parts of a `Bind` message, which gives a prepared statement its parameters.
struct BindMessage {
  /// The names of the portal and the statement, and the formats of the values.
  private let head: ByteBuffer
  /// The parameters' values. Nil stands for NULL.
  var values: [ByteBuffer?] = []
  var resultFormats: [Int16] = []

  /// Returns nil if the message is malformed, which the server will report.
  init?(_ message: PostgresMessage) {
    var rest = message.body
    guard rest.readNullTerminatedString() != nil, rest.readNullTerminatedString() != nil,
      let formatCount = rest.readInteger(as: UInt16.self),
      rest.readSlice(length: 2 * Int(formatCount)) != nil,
      let head = message.body.getSlice(
        at: message.body.readerIndex, length: rest.readerIndex - message.body.readerIndex),
      let valueCount = rest.readInteger(as: UInt16.self)
    else { return nil }
    self.head = head
    for _ in 0..<valueCount {
      guard let length = rest.readInteger(as: Int32.self), length <= rest.readableBytes else { return nil }
      values.append(length < 0 ? nil : rest.readSlice(length: Int(length)))
    }
    guard rest.readInteger(as: UInt16.self) != nil else { return nil }
    while let format: Int16 = rest.readInteger() { resultFormats.append(format) }
  }

  var message: PostgresMessage {
    var body = ByteBuffer()
    let valueBytes = values.reduce(0) { $0 + 4 + ($1?.readableBytes ?? 0) }
    body.reserveCapacity(head.readableBytes + 2 + valueBytes + 2 + 2 * resultFormats.count)
    body.writeImmutableBuffer(head)
    body.writeInteger(UInt16(values.count))
    for value in values {
      body.writeInteger(Int32(value?.readableBytes ?? -1))
      if let value { body.writeImmutableBuffer(value) }
    }
    body.writeInteger(UInt16(resultFormats.count))
    for format in resultFormats { body.writeInteger(format) }
    return PostgresMessage(type: PostgresMessage.Request.bind, body: body)
  }
}
