import Cluster
import Synchronization

/// The texts that belong to one stack each. They are kept from one configuration to the next, so that a change of a stack
/// renders only that stack's backends and pages again.
final class RenderedParts: Sendable {
  /// Everything that a text depends on, except for the settings that are fixed while tercetd runs.
  enum Source: Hashable {
    case route(Route, token: Int)
    case database(DatabaseProxy, Tolerance)
    case page(String)
    case pageFingerprint(String)
  }

  private struct Texts {
    var used: [Source: String] = [:]
    /// The texts of the previous configuration that have not been asked for since.
    var unused: [Source: String] = [:]
    var renderCount = 0
  }

  /// `Rendering` is a value that tasks pass around.
  private let texts = Mutex(Texts())

  /// How many texts have been rendered and not reused.
  var renderCount: Int { texts.withLock { $0.renderCount } }

  func text(of source: Source, render: () -> String) -> String {
    texts.withLock { texts in
      if let text = texts.used[source] { return text }
      let kept = texts.unused.removeValue(forKey: source)
      if kept == nil { texts.renderCount += 1 }
      let text = kept ?? render()
      texts.used[source] = text
      return text
    }
  }

  /// Call this before each new configuration. It forgets the texts that the last one has not used.
  func beginConfiguration() {
    texts.withLock { texts in
      texts.unused = texts.used
      texts.used = [:]
    }
  }
}
