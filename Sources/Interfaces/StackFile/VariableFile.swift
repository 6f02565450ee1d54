internal import Cluster
internal import Quantities

/// A file that supplies a stack file's variables: an `--env-file`, or `.env`. No diagnostic shows a value.
public struct VariableFile {
  /// The size limit of the file together with the values that it refers to.
  static let maximumBytes = 1 << 20
  private static let tooLarge = "the variables are larger than \(SizeText(bytes: maximumBytes))"

  /// The file's name in diagnostics.
  public let name: String
  /// The file's content, or nil if the file exists, but cannot be read.
  let bytes: [UInt8]?

  public init(name: String, bytes: [UInt8]?) {
    self.name = name
    self.bytes = bytes
  }

  /// Swarm has no such files, so its rules read Compose's format without the surprises: see `DotenvParser`.
  ///
  /// - Parameters:
  ///   - environment: the command's own variables, which win where a value refers to a variable.
  ///   - variables: those of earlier files; this file's valid lines are added, and replace them.
  /// - Returns: errors and warnings.
  public func read(
    by rules: VariableRules, environment: (String) -> String?, into variables: inout [String: String]
  ) -> [Diagnostic] {
    let reading = Reading(fileName: name, surroundings: StackFile.Surroundings())
    func refuse(line: Int, _ message: String, remedy: String?) {
      reading.report(.error, line: line, column: 1, path: "", message, remedy: remedy)
    }
    guard let bytes else {
      refuse(line: 1, "the file cannot be read", remedy: "check its permissions")
      return reading.sortedDiagnostics
    }
    guard let text = TextFile.text(of: bytes) else {
      return [YAMLDocument.encodingDiagnostic(bytes, fileName: name)]
    }
    var parser = DotenvParser(text, isExact: rules == .compose)
    var size = bytes.count
    func lookUp(_ name: String) -> String? {
      guard let value = environment(name) ?? variables[name] else { return nil }
      size += value.utf8.count
      return size <= Self.maximumBytes ? value : ""
    }
    while size <= Self.maximumBytes, !reading.isAbandoned {
      do throws(Interpolation.Failure) {
        guard let statement = try parser.next() else { break }
        let value = try statement.value(variables: lookUp) {
          reading.report(
            .warning(.unsetVariable), line: parser.line, column: 1, path: "",
            "the value refers to a variable that is not set",
            remedy: "put it in single quotes if `$` is meant as text")
        }
        // A name alone refers to the environment, which counts anyway.
        if let value { variables[statement.name] = value }
      } catch {
        if size <= Self.maximumBytes { refuse(line: parser.line, error.message, remedy: error.remedy) }
      }
    }
    if size > Self.maximumBytes {
      refuse(line: parser.line, Self.tooLarge, remedy: "put large values into a config or an image")
    }
    return reading.sortedDiagnostics
  }
}
