/// The version that all programs of one build report.
public enum Release {
  public static let version = "0.7.0"
}
