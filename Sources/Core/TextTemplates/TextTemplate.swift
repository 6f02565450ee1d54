// TextTemplates: the subset of Go's templates that Docker services use.

/// A text with actions in the syntax of Go's `text/template`, which Docker uses: pipelines, comments, trim markers and
/// `if`, `else if`, `else`, `end`. Variables, `range` and `with` are not supported.
///
/// Braces that are never closed are text, and of braces inside braces the innermost count.
public struct TextTemplate {
  private enum Part {
    case text(ArraySlice<UInt8>)
    /// The tokens are nil if the action is malformed.
    case action([TemplateToken]?, source: String)
  }

  /// An `if` whose `end` is still to come.
  private struct Branch {
    let source: String
    var isActive: Bool
    /// One of its arms has been chosen.
    var isDecided: Bool
  }

  private var parts: [Part] = []

  public init(_ text: String) {
    let bytes = Array(text.utf8)
    var start = 0
    var index = 0
    while index < bytes.count {
      guard bytes[index] == UInt8(ascii: "{"), let action = TemplateAction(bytes, at: index) else {
        index += 1
        continue
      }
      var before = bytes[start..<index]
      while action.trimsBefore, before.last.map(TemplateAction.isSpace) == true { before.removeLast() }
      let source = String(decoding: bytes[index..<action.end], as: UTF8.self)
      parts += [.text(before), .action(action.tokens, source: source)]
      index = action.end
      while action.trimsAfter, index < bytes.count, TemplateAction.isSpace(bytes[index]) { index += 1 }
      start = index
    }
    parts.append(.text(bytes[start...]))
  }

  /// The text outside of actions.
  public var fixedText: String {
    parts.map { if case .text(let bytes) = $0 { String(decoding: bytes, as: UTF8.self) } else { "" } }
      .joined()
  }

  public var hasActions: Bool { parts.count > 1 }

  /// Whether a text can have an action. It is much quicker than parsing.
  public static func mayHaveActions(_ text: String) -> Bool { text.utf8.contains(UInt8(ascii: "{")) }

  /// The result, in which an action that fails stays as it is written.
  ///
  /// - Parameter budget: reduced by the bytes of each action's result and of its functions' arguments. An action that
  ///   makes it negative fails, and so do all later ones.
  public func render(_ fields: any TemplateFields, budget: inout Int) -> String {
    evaluate(fields, budget: &budget, buildsText: true, inAllArms: true).text
  }

  /// The actions that fail, found without building the result. The budget is that of `render`.
  ///
  /// - Parameter inAllArms: false leaves out those in arms that are not chosen.
  public func failures(_ fields: any TemplateFields, budget: inout Int, inAllArms: Bool = true) -> [String] {
    evaluate(fields, budget: &budget, buildsText: false, inAllArms: inAllArms).failures
  }

  /// Arms that are not chosen are evaluated too, because another task may choose them.
  private func evaluate(_ fields: any TemplateFields, budget: inout Int, buildsText: Bool, inAllArms: Bool)
    -> (
      text: String, failures: [String]
    )
  {
    var text = ""
    var failures = [String]()
    var branches: [Branch] = []
    var inactive = 0
    func value(_ tokens: ArraySlice<TemplateToken>) -> TemplateValue? {
      TemplateEvaluator.value(of: tokens, in: fields, budget: &budget)
    }
    for part in parts {
      switch part {
      case .text(let bytes): if buildsText, inactive == 0 { text += String(decoding: bytes, as: UTF8.self) }
      case .action(let tokens, let source):
        let tokens = tokens ?? [.close]
        if tokens.isEmpty { continue }
        if tokens.first == .word("if"), let holds = value(tokens.dropFirst())?.isTrue {
          branches.append(Branch(source: source, isActive: holds, isDecided: holds))
          if !holds { inactive += 1 }
        } else if tokens.first == .word("else"), let last = branches.last,
          let holds = tokens.count == 1
            ? true : tokens[1] == .word("if") ? value(tokens.dropFirst(2))?.isTrue : nil
        {
          let isActive = holds && !last.isDecided
          inactive += (isActive ? 0 : 1) - (last.isActive ? 0 : 1)
          branches[branches.count - 1].isActive = isActive
          branches[branches.count - 1].isDecided = holds || last.isDecided
        } else if tokens == [.word("end")], let last = branches.popLast() {
          if !last.isActive { inactive -= 1 }
        } else {
          var result = value(tokens[...])
          budget -= result?.byteCount ?? 0
          if budget < 0 { result = nil }
          if result == nil, inAllArms || inactive == 0 || budget < 0 { failures.append(source) }
          if buildsText, inactive == 0 { text += result?.text ?? source }
        }
      }
    }
    return (text, failures + branches.map(\.source))
  }
}
