/// The changes that the current step has made so far. The end of the step acts on them and clears them.
struct Changes: Sendable {
  /// The state or this node changed: the controllers and the reconciler need a pass.
  var needsPass = false
  /// Another node has told something new that concerns the leader's controllers.
  var hasChanges = false
  /// The view for operators has changed.
  var isViewNew = false
}
