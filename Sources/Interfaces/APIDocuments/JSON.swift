// APIDocuments: the JSON documents that the servers and the client exchange.

import Foundation

/// How documents are written and read, alike in all servers and in the client.
public enum JSON {
  /// The document as one line; keys are sorted, so that equal documents are equal bytes.
  public static func text(_ document: some Encodable) -> String {
    String(decoding: data(document), as: UTF8.self)
  }

  package static func decode<Document: Decodable>(_ type: Document.Type, from bytes: some Sequence<UInt8>)
    throws
    -> Document
  {
    try JSONDecoder().decode(type, from: Data(bytes))
  }

  static func data(_ document: some Encodable) -> Data {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    do {
      return try encoder.encode(document)
    } catch {
      // Documents hold strings, whole numbers, and lists of them: nothing that JSON lacks.
      preconditionFailure("a document could not be encoded: \(error)")
    }
  }
}
