import Cluster

/// Keeps the layout, the index and the services' surveys between passes, each with the arguments that it was built
/// from. Most passes follow a change of something else.
///
/// It is not part of its owner's value, so equality, hashing and reflection ignore it.
struct TaskCache: Hashable, Sendable, CustomReflectable {
  private var sources = TaskLayout.Sources()
  private var reported = SortedMap<String, [TaskReport]>()
  private var index = TaskIndex.empty
  /// By position in `sources.services`.
  /// Invariant: each was built from `index`.
  private var surveys: [ServiceSurvey?] = []

  mutating func index(for input: ControllerInput, engineless: [String]) -> TaskIndex {
    let new = TaskLayout.Sources(of: input.state)
    let layout = new == sources ? index.layout : TaskLayout(new)
    let reported = input.reports.mapValues(\.tasks)
    // Equal ones may have new storage, which the next pass compares faster.
    defer {
      sources = new
      self.reported = reported
    }
    if reported != self.reported || layout !== index.layout || engineless != index.engineless {
      index = TaskIndex(layout, reported: reported, engineless: engineless)
      surveys = Array(repeating: nil, count: new.services.count)
    }
    return index
  }

  /// The survey of the service at a position in the last input's state; nil if the service may have no task.
  mutating func survey(at position: Int, pinnedTo node: String?) -> ServiceSurvey? {
    if let known = surveys[position], known.pinnedNode == node { return known }
    let survey = ServiceSurvey(of: sources.services.keys[position], in: index, pinnedTo: node)
    surveys[position] = survey
    return survey
  }

  static func == (left: Self, right: Self) -> Bool { true }
  func hash(into hasher: inout Hasher) {}
  var customMirror: Mirror { Mirror(self, children: [:]) }
}
