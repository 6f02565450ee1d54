import Testing
import VolumeStore

@Test(
  "a search passes over entries that are gone, but not over its own end or an unreadable disk",
  arguments: [
    ("find: './tmp/d1': No such file or directory", true),
    ("find: './tmp/d1': Not a directory", true),
    ("find: './tmp/d1': Stale file handle", true),
    ("find: './tmp/d1': Input/output error", false),
    ("find: './No such file or directory': Permission denied", false),
    ("find: failed to read file names from file system at or below '.': No such file or directory", false),
  ])
func findError(line: String, isPassedOver: Bool) {
  #expect(FindError.concernsVanishedEntry(line) == isPassedOver)
}
