extension DatabaseObservation {
  /// Begins an entry of `pendingRestart` that names a replaced program or library. No parameter's name has a space.
  public static let replacedFilePrefix = "replaced "
}
