// A push bypasses the log, but changes the program behind a name.

extension Policy {
  /// Why the operator may not push an image under this name; nil if the operator may.
  public func refusal(ofPushing image: ImageName) -> String? {
    guard !grant.mayUseHostPrivileges else { return nil }
    guard grant.stacks.contains(where: image.belongs) else {
      return "pushing an image needs a privileged deployer or an admin, unless its name begins with "
        + "\(ImageName.buildRegistry)/STACK/ for a stack of yours; a service with `build` and no `image` gets such a name"
    }
    return before.allReservedImages.first { $0.name == image.canonical }.map {
      "pushing \($0.name) needs a privileged deployer or an admin, because stack \($0.stack) has deployed it with "
        + "a host privilege or an admin's secret; use another name or tag"
    }
  }
}
