import Spelling
import Testing

@Suite("Suggestions for misspelled words")
struct SuggestionTests {
  private static let cases: [(String, String?)] = [
    ("zome", "zone"), ("zon", "zone"), ("zonee", "zone"), ("zoen", "zone"), ("ZONE", "zone"),
    ("datadirectry", "dataDirectory"), ("replcia", "replicas"), ("zebra", nil), ("", nil),
    (String(repeating: "zone", count: 11), nil),
  ]

  @Test("the nearest word is suggested if at most a third of it differs", arguments: cases)
  func nearest(word: String, expected: String?) {
    #expect(Suggestion.nearest(to: word, among: ["replicas", "zone", "dataDirectory"]) == expected)
  }
}
