import NIOCore
import TestTraits
import Testing

@testable import SwarmAPI

@Suite("Reading stored documents", .timed(.proxies))
struct StoredJSONTests {
  @Test("the compact reader reads every kind of value that a document is written with")
  func written() {
    let document: JSON = [
      "Texts": ["", "é/😀", "a\"b", "c\\", "\n\u{1}", "],}"], "Whole": [0, -1, Int64.max, Int64.min],
      "Fractions": [0.25, -1e-7, 1e300], "Flags": [true, false], "Null": JSON.null, "Items": JSON.array([]),
      "a\"key": JSON(["Empty": JSON([:])]),
    ]
    #expect(CompactReader.read(document.source) == document)
  }

  @Test(
    "any other text gives what a request's body gives",
    arguments: [
      "", "{", "[", "[1", "[1,]", "[,1]", "[1 2]", "[01]", "[+1]", "[-0]", "[1.0]", "[1e3]", "[1e999]", "[-]",
      "[9223372036854775808]", "[truer]", "{}{}", " { \"a\" : 1 } ", #"{"a":1,"a":2}"#, #"{"a"}"#, #"{a:1}"#,
      #"["a"#, #"["a\"#, #"["\x"]"#, #"["\ud800"]"#, "[\"\t\"]",
      String(repeating: "[", count: 40) + String(repeating: "]", count: 40),
    ])
  func other(text: String) {
    #expect(JSON(stored: text) == JSON(parsing: ByteBuffer(string: text)))
  }
}
