import PostgresServer
import Testing

@Suite("the roles of a fenced server's processes")
struct ProcessRoleTests {
  @Test(
    "only a process that cannot become a session lets a fence settle",
    arguments: [
      ("postgres: shop shop 10.0.0.7(40312) idle", ProcessRole.client),
      ("postgres: shop shop 10.0.0.7(40312) authentication", .client),
      ("/usr/lib/postgresql/15/bin/postgres", .undecided),
      ("", .undecided),
      ("postgres: postgres postgres [local] idle", .other),
      ("postgres: checkpointer ", .other),
    ])
  func roles(title: String, role: ProcessRole) {
    #expect(ProcessRole(title: title) == role)
  }
}
