public import Cluster
internal import YAMLReader

extension StackFile {
  /// A part of a stack that does not come from a file, such as a field of a request. Its texts are taken as they are.
  public struct Value {
    public enum Content {
      case text(String)
      case list([Value])
      case mapping([String: Value])
    }

    public var content: Content
    /// The `path` of its diagnostics.
    public var place: String

    public init(_ content: Content, at place: String) {
      self.content = content
      self.place = place
    }
  }

  /// Reads a part of a stack with the checks and defaults of a file. References to other parts are not checked.
  ///
  /// - Parameter readFile: as in `Surroundings`.
  /// - Returns: the stack and its diagnostics. An error among them refuses a setting that can be read, but does harm. The
  ///   caller may accept such a setting from a service that runs with it already.
  public static func read(_ root: Value, stackName: String, readFile: @escaping (String) -> [UInt8]?)
    throws(StackFileError) -> (Stack, [Diagnostic])
  {
    var surroundings = Surroundings(readFile: readFile)
    surroundings.isWholeStack = false
    surroundings.fillsVariables = false
    surroundings.returnsRefusals = true
    let reading = Reading(fileName: "", surroundings: surroundings)
    let stack = StackReader(stackName: stackName, reading: reading).read(root.element(in: reading)).stack
    if reading.hasErrors { throw StackFileError(diagnostics: reading.sortedDiagnostics) }
    return (stack, reading.sortedDiagnostics)
  }
}

extension StackFile.Value {
  fileprivate func element(in reading: Reading) -> Element {
    func make(_ text: String?, at place: String, _ content: Element.Content? = nil) -> Element {
      Element(node: YAMLNode(literal: text), path: place, reading: reading, content: content)
    }
    switch content {
    case .text(let text): return make(text, at: place)
    case .list(let items): return make(nil, at: place, .items(items.map { $0.element(in: reading) }))
    case .mapping(let entries):
      let fields = entries.sorted { $0.key < $1.key }.map { key, value in
        Field(key: key, keyElement: make(key, at: value.place), value: value.element(in: reading))
      }
      return make(nil, at: place, .fields(fields))
    }
  }
}
