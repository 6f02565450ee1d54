import Cluster
import Foundation
import Testing

@testable import tercet

@Suite("The beginning of a dump")
struct DumpPreambleTests {
  @Test("only the superuser's statements are omitted, and never a line of a function or a row")
  func omissions() {
    let rest = """
      CREATE EXTENSION IF NOT EXISTS "uuid-ossp" WITH SCHEMA public;
      -- Name: f(); Type: FUNCTION; Schema: public; Owner: -
      COMMENT ON EXTENSION postgis IS 'in a body';

      """
    let dump = """
      DROP EXTENSION IF EXISTS postgis;
      CREATE SCHEMA "Gis";
      CREATE SCHEMA own;
      CREATE EXTENSION IF NOT EXISTS postgis WITH SCHEMA "Gis";
      COMMENT ON EXTENSION postgis IS 'it''s;
      long';

      """
    let target = ImportTarget(
      provided: ["postgis": "Gis"], closed: [], trusted: ["uuid-ossp"], schemas: ["Gis"], locale: [])
    let preamble = DumpPreamble(Data((dump + rest).utf8))
    let (text, end) = preamble.omitting(target.omits)
    #expect(text == Data("CREATE SCHEMA own;\n".utf8) && end == dump.utf8.count)
    #expect(preamble.extensions.map(\.name) == ["postgis", "uuid-ossp"])
  }

  @Test(
    "the locale is read as each version writes it",
    arguments: [
      ("LC_COLLATE = 'de_DE.utf8' LC_CTYPE = 'C'", "de_DE.UTF-8"), ("LOCALE = 'C'", "C.UTF-8"),
      ("LOCALE_PROVIDER = libc LOCALE = 'en_US.utf8'", "en_US.UTF-8"),
      ("LOCALE_PROVIDER = icu LOCALE = 'C' ICU_LOCALE = 'de_DE'", "de-DE"),
      ("LOCALE_PROVIDER = builtin LOCALE = 'en_US.utf8' BUILTIN_LOCALE = 'C.UTF-8'", "C.UTF-8"),
    ])
  func locale(options: String, expected: String) {
    let line = "CREATE DATABASE old WITH TEMPLATE = template0 ENCODING = 'UTF8' \(options);\n"
    #expect(DumpPreamble(Data(line.utf8)).locale?.description == expected)
  }
}
