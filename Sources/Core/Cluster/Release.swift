/// The release's version. The programs report it, and `deploy/package` reads it from `tercet --version`.
public enum Release {
  public static let version = "0.2.0"
}
