import Simulation
import Testing

@Suite("Stories of Raft in trouble")
struct StoryTests {
  @Test("each story passes", arguments: RaftStory.allCases)
  func story(story: RaftStory) { #expect(story.run() == nil) }
}
