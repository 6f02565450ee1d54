import CMalloc
import Support

/// Makes the allocator return unused memory. glibc's defaults favour speed: an arena for each thread, and
/// memory that a burst has freed is kept.
enum Memory {
  /// Two cores hardly contend for two arenas, and each further arena adds fragmentation.
  private static let arenas: CInt = 2
  /// The mmap and trim threshold: larger blocks are unmapped when freed, and more free memory than this at a
  /// heap's end is returned at once. Set explicitly, because otherwise both grow with the largest block ever
  /// freed.
  private static let keptBytes: CInt = 1 << 20
  private static let interval = Duration.seconds(10)

  /// To be called before there are threads.
  static func configure() {
    mallopt(M_ARENA_MAX, arenas)
    mallopt(M_MMAP_THRESHOLD, keptBytes)
    mallopt(M_TRIM_THRESHOLD, keptBytes)
  }

  /// Periodically returns free pages inside the heaps too, until cancelled.
  static func trimRegularly() async {
    while await nextTick(of: interval) { malloc_trim(0) }
  }
}
