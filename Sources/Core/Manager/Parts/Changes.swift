/// The changes that the current step has made so far. The end of the step acts on them and clears them.
struct Changes: Sendable {
  /// The state or this node itself changed: the controllers and the reconciler should look.
  var needsPass = false
  /// Another node has told something new that concerns the leader's controllers.
  var hasChanges = false
  /// What operators are shown of the cluster is another one.
  var isViewNew = false
}
