import PostgresServer
import Testing

@Suite("the pace of hurried databases")
struct HurriedPaceTests {
  @Test(
    "they share the rate of one, down to that of a database at rest",
    arguments: [(1, 20, 50), (5, 100, 250), (20, 250, 500)])
  func sharedRate(databases: Int, observation: Int, progress: Int) {
    let pace = HurriedPace(databases: databases)
    #expect(pace.observationInterval == .milliseconds(observation))
    #expect(pace.progressInterval == .milliseconds(progress))
  }
}
