import Cluster
import StackFile
import Testing

@Suite("extensions, roles and locale of a database")
struct DatabaseSetupKeyTests {
  private func database(_ keys: String) throws -> DatabaseSpecification {
    try #require(try parse("x-databases: {shop: {zones: [a], \(keys)}}").0.databases.first)
  }

  @Test(
    "pg_stat_statements is preloaded once, beside other libraries",
    arguments: ["auto_explain", "auto_explain,pg_stat_statements"])
  func preloading(listed: String) throws {
    let found = try database(
      "extensions: [pg_stat_statements], parameters: {shared_preload_libraries: '\(listed)'}")
    #expect(found.parameters == [Setting("shared_preload_libraries", "auto_explain,pg_stat_statements")])
  }

  @Test("a locale gets its standard spelling, and empty or default values count as none")
  func spelling() throws {
    let locales = try ["de_DE.utf8", "sr_RS.utf8@latin", "de-u-co-phonebk"].map {
      try database("locale: \($0)").locale
    }
    #expect(locales == ["de_DE.UTF-8", "sr_RS.UTF-8@latin", "de-u-co-phonebk"])
    #expect(try !database("locale: C.UTF-8, roles: {}, extensions: []").hasSetup)
  }

  @Test(
    "bad values are errors",
    arguments: [
      "locale: de_DE", "locale: de_DE.ISO-8859-1", "locale: German", "extensions: postgis",
      "extensions: [a, a]",
      "extensions: [{schema: gis}]", "extensions: [{name: a, schema: pg_temp}]", "roles: {r: {}}",
      "roles: [r]",
      "roles: {shop: {password: x}}", "roles: {pg_monitor: {password: x}}", "roles: {r: {password: ''}}",
      "roles: {r: {password: x, access: all}}",
    ])
  func invalid(keys: String) {
    #expect(throws: StackFileError.self) { try database(keys) }
  }
}
