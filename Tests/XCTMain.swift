import Testing

/// The test program's entry point. SwiftPM would generate one by searching the compiler's index for XCTest cases, but
/// there are none, and `deploy/build` makes no index.
@main
enum TestMain {
  static func main() async {
    // `swift test` runs the program once for each testing library.
    guard CommandLine.arguments.contains("swift-testing") else { return }
    await Testing.__swiftPMEntryPoint() as Never
  }
}
