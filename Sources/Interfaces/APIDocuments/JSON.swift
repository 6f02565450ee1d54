// APIDocuments: the JSON documents that the servers and the client exchange.

import Foundation

/// How documents are written and read, alike in all servers and in the client.
public enum JSON {
  /// One line; keys are sorted, so that equal documents are equal bytes.
  public static func text(_ document: some Encodable) -> String {
    String(decoding: data(document), as: UTF8.self)
  }

  static func data(_ document: some Encodable) -> Data { encoded(document, by: encoder()) }

  package static func decode<Document: Decodable>(_ type: Document.Type, from bytes: some Sequence<UInt8>)
    throws
    -> Document
  {
    try JSONDecoder().decode(type, from: Data(bytes))
  }

  /// One line for each document, each with its newline.
  package static func lines(_ documents: [some Encodable]) -> [UInt8] {
    let encoder = encoder()
    var bytes: [UInt8] = []
    for document in documents {
      encoded(document, by: encoder).withUnsafeBytes { bytes.append(contentsOf: $0) }
      bytes.append(UInt8(ascii: "\n"))
    }
    return bytes
  }

  /// Reads one document from each line. As one array, they share the cost of setting up the decoder.
  package static func decode<Document: Decodable>(_ type: Document.Type, lines: [[UInt8]]) throws
    -> [Document]
  {
    guard !lines.isEmpty else { return [] }
    var array: [UInt8] = []
    for line in lines {
      array.append(array.isEmpty ? UInt8(ascii: "[") : UInt8(ascii: ","))
      array += line
    }
    array.append(UInt8(ascii: "]"))
    return try decode([Document].self, from: array)
  }

  private static func encoder() -> JSONEncoder {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    return encoder
  }

  private static func encoded(_ document: some Encodable, by encoder: JSONEncoder) -> Data {
    do {
      return try encoder.encode(document)
    } catch {
      // Documents hold strings, whole numbers, and lists of them: nothing that JSON lacks.
      preconditionFailure("a document could not be encoded: \(error)")
    }
  }
}
