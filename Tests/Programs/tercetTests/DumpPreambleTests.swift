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
      provided: ["postgis": "Gis"], closed: [], readOnly: [], trusted: ["uuid-ossp"], schemas: ["Gis"],
      locale: [])
    let preamble = DumpPreamble(Data((dump + rest).utf8))
    let (text, end) = preamble.omitting(target.omits)
    #expect(text == Data("\n\nCREATE SCHEMA own;\n\n\n\n".utf8) && end == dump.utf8.count)
    #expect(preamble.extensions.map(\.name) == ["postgis", "uuid-ossp"])
  }

  @Test("the rows of a read-only table are left out in every form, and the same text stays elsewhere")
  func readOnlyRows() {
    // A minus marks the lines that become empty.
    let dump = #"""
      + -- Name: f(); Type: FUNCTION; Schema: public; Owner: -
      + SET transaction_timeout = 0;
      + INSERT INTO cron.job VALUES (1);
      + COPY cron.job (id) FROM stdin;
      + -- Data for Name: job; Type: TABLE DATA; Schema: cron; Owner: -
      - INSERT INTO cron.job VALUES
      -   (1, 'it''s;
      - long');
      + -- Data for Name: job; Type: TABLE DATA; Schema: public; Owner: -
      + COPY public.job (line) FROM stdin;
      + -- Data for Name: job; Type: TABLE DATA; Schema: cron; Owner: -
      + \\.
      + INSERT INTO cron.job VALUES (1);
      + \.
      + -- Data for Name: empty; Type: TABLE DATA; Schema: cron; Owner: -
      - COPY cron.empty (id) FROM stdin;
      - \.
      + -- Name: ids; Type: SEQUENCE SET; Schema: cron; Owner: -
      - SELECT pg_catalog.setval('cron.ids', 1, true);
      + COMMIT;
      """#
    var filter = DumpFilter(
      readOnly: ["job", "empty", "ids"].map { .init(schema: "cron", name: $0, identity: $0) },
      mayOmitRows: true)
    for line in dump.split(separator: "\n") {
      let result = Array("\(line.dropFirst(2))\n".utf8).withUnsafeBytes { filter.replacement(for: $0) }
      #expect(result == (line.hasPrefix("-") ? "\n" : nil), "\(line)")
    }
    #expect(filter.incompleteTables == ["job"])
  }

  @Test("the transaction around a plain dump's large objects is left out, and the final COMMIT stays")
  func largeObjects() {
    let dump = """
      + -- Data for Name: BLOBS; Type: BLOBS; Schema: -; Owner: -
      - BEGIN;
      + SELECT pg_catalog.lo_open('16385', 131072);
      - COMMIT;
      + COMMIT;
      """
    var filter = DumpFilter(readOnly: [], mayOmitRows: false)
    for line in dump.split(separator: "\n") {
      let result = Array("\(line.dropFirst(2))\n".utf8).withUnsafeBytes { filter.replacement(for: $0) }
      #expect(result == (line.hasPrefix("-") ? "\n" : nil), "\(line)")
    }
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
