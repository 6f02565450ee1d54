/// When the store's volume gets `x-shared`.
public enum SharingStart: String, Hashable, Sendable, CaseIterable {
  /// Sharing starts with the first deploy.
  case fromStart = "from-start"
  /// Sharing starts with `shared share`.
  case later
}

/// An operator's request about shared volumes.
public enum SharingRequest: String, Hashable, Sendable, CaseIterable {
  /// Deploys the store with two replicas, and its volume with `x-shared`.
  case share
  /// Declares a second shared volume, and deploys the stack `gallery`, which mounts both.
  case attach
  /// Removes that stack and that declaration.
  case detach
  /// Deletes the second volume.
  case delete
  /// Restores the database to a second before the store's files arrived in it.
  case restoreBefore = "restore-before"
}

public enum MountFault: String, Hashable, Sendable, CaseIterable {
  /// The processes of the machine's mounts end.
  case crash
  /// The mounts stand still, and so does every container that uses them.
  case hang
  /// The machine lacks the program, so no mount starts.
  case missing
  /// The mounts that start end at once.
  case failing
  /// The last pass of a fill fails.
  case fillFails = "fill-fails"
  /// Ends missing, failing and fill-fails.
  case healthy

  var isLasting: Bool { [.missing, .failing, .fillFails].contains(self) }
}
