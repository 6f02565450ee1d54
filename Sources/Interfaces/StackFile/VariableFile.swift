internal import Quantities

/// A file of variables for `--env-file`, in the `.env` format of Docker Compose. No diagnostic shows a value.
///
///     NAME=value           # a comment needs a space before it
///     export NAME="a ${OTHER}\n"
///     NAME='taken as it is'
public enum VariableFile {
  /// Of the file together with the values that it refers to.
  static let maximumBytes = 1 << 20
  private static let tooLarge = "the variables are larger than \(SizeText(bytes: maximumBytes))"

  /// - Parameters:
  ///   - environment: the command's own variables, which win where a value refers to a variable.
  ///   - variables: those of earlier files; this file's are added, and replace them.
  /// - Returns: warnings.
  public static func read(
    _ bytes: [UInt8], fileName: String, environment: [String: String], into variables: inout [String: String]
  ) throws(StackFileError) -> [Diagnostic] {
    guard let text = TextFile.text(of: bytes) else {
      throw StackFileError(diagnostics: [YAMLDocument.encodingDiagnostic(bytes, fileName: fileName)])
    }
    let reading = Reading(fileName: fileName, surroundings: StackFile.Surroundings())
    var lines = TextFile.lines(of: text)[...]
    var size = bytes.count
    if size > maximumBytes {
      reading.report(.error, line: 1, column: 1, path: "", tooLarge, remedy: nil)
    }
    while size <= maximumBytes, !lines.isEmpty {
      let number = lines.startIndex + 1
      func report(_ severity: Diagnostic.Severity, _ message: String, _ remedy: String?) {
        reading.report(severity, line: number, column: 1, path: "", message, remedy: remedy)
      }
      do throws(Interpolation.Failure) {
        guard let (name, template) = try assignment(from: &lines) else { continue }
        func lookUp(_ name: String) -> String? {
          guard let value = environment[name] ?? variables[name] else { return nil }
          size += value.utf8.count
          return size <= maximumBytes ? value : ""
        }
        let value = try Interpolation.expand(escapingLoneDollarSigns(in: template), variables: lookUp) { _ in
          // The name may be a part of a password.
          report(
            .warning, "the value of `\(name)` refers to a variable that is not set",
            "put it in single quotes if `$` is meant as text")
        }
        variables[name] = value
      } catch {
        if size <= maximumBytes { report(.error, error.message, error.remedy) }
      }
      if size > maximumBytes { report(.error, tooLarge, "put large values into a config or an image") }
    }
    guard !reading.hasErrors else { throw StackFileError(diagnostics: reading.sortedDiagnostics) }
    return reading.sortedDiagnostics
  }

  /// A line without the shell's keyword at its start.
  static func withoutExport(_ line: Substring) -> Substring {
    guard line.hasPrefix("export"), line.dropFirst(6).first?.isWhitespace ?? false else { return line }
    return line.dropFirst(6).drop(while: \.isWhitespace)
  }

  /// Compose keeps a dollar sign that no name follows, as in a generated key.
  private static func escapingLoneDollarSigns(in template: String) -> String {
    guard template.utf8.contains(UInt8(ascii: "$")) else { return template }
    var rest = template[...]
    var result = ""
    while let character = rest.popFirst() {
      result.append(character)
      guard character == "$" else { continue }
      let isLone = !(rest.first.map(Interpolation.mayFollowDollarSign) ?? false)
      result.append(isLone ? "$" : rest.removeFirst())
    }
    return result
  }

  /// Takes one line, or several for a quoted value. In the value, a literal dollar sign is doubled.
  private static func assignment(from lines: inout ArraySlice<Substring>) throws(Interpolation.Failure)
    -> (name: String, template: String)?
  {
    let line = withoutExport(lines.removeFirst().drop(while: \.isWhitespace))
    guard !line.isEmpty, line.first != "#" else { return nil }
    let name = line.prefix { $0.isASCII && ($0.isLetter || $0.isNumber || "_.-".contains($0)) }
    let rest = line[name.endIndex...].drop(while: \.isWhitespace).unicodeScalars
    // A name alone refers to the environment, which counts anyway.
    if rest.isEmpty { return nil }
    guard !name.isEmpty, rest.first == "=" || rest.first == ":" else {
      throw Interpolation.Failure(message: "the line is not NAME=value", remedy: "start a comment with `#`")
    }
    let value = Substring(rest.dropFirst())
    let start = value.drop(while: \.isWhitespace)
    if let quote = start.first, quote == "\"" || quote == "'" {
      return (String(name), try quoted(start.dropFirst(), by: quote, continuedIn: &lines))
    }
    let comment = zip(value, value.indices.dropFirst()).first { $0.isWhitespace && value[$1] == "#" }?.1
    var bare = value[..<(comment ?? value.endIndex)].drop(while: \.isWhitespace)
    while bare.last?.isWhitespace == true { bare.removeLast() }
    return (String(name), String(bare))
  }

  private static func quoted(
    _ start: Substring, by quote: Character, continuedIn lines: inout ArraySlice<Substring>
  )
    throws(Interpolation.Failure) -> String
  {
    let escapes: [Character: String] =
      quote == "'" ? ["'": "'"] : ["\"": "\"", "\\": "\\", "$": "$$", "n": "\n", "r": "\r", "t": "\t"]
    var rest = start
    var value = ""
    while rest.first != quote {
      guard let character = rest.popFirst() else {
        guard let next = lines.popFirst() else {
          throw Interpolation.Failure(message: "a quote is not closed", remedy: nil)
        }
        rest = next
        value += "\n"
        continue
      }
      if character == "\\", let escaped = rest.first.flatMap({ escapes[$0] }) {
        rest.removeFirst()
        value += escaped
      } else {
        value += character == "$" && quote == "'" ? "$$" : String(character)
      }
    }
    guard rest.dropFirst().first(where: { !$0.isWhitespace }) ?? "#" == "#" else {
      throw Interpolation.Failure(message: "text follows the closing quote", remedy: "quote the whole value")
    }
    return value
  }
}
