/// Finds types by a protocol that they conform to, including private and synthesized ones.
///
/// It reads the conformance records of the running program. Their layout is part of Swift's stable ABI
/// (`docs/ABI/TypeMetadata.rst` in the compiler's repository).
enum Conformances {
  /// An enumeration without payloads, or with one as an `OpenEnum` has.
  struct PlainEnum {
    let type: Any.Type
    let hasPayload: Bool
    /// The cases without a payload.
    let caseCount: Int
    let enclosingStruct: Any.Type?

    /// Without payloads, a value is stored as the index of its case.
    func cases<Value>(of type: Value.Type) -> [Value] {
      (0..<caseCount).map { index in withUnsafeBytes(of: index) { $0.load(as: Value.self) } }
    }
  }

  /// Every non-generic enumeration with at most one payload that conforms to any protocol.
  static func plainEnums() -> [PlainEnum] { descriptors().compactMap(plainEnum) }

  /// Every non-generic structure and enumeration that conforms to any protocol, with the names of its stored
  /// properties or cases.
  static func members() -> [(type: Any.Type, isEnumeration: Bool, names: [String])] {
    descriptors().compactMap { descriptor in
      guard let type = type(descriptor, ofKind: .structure) ?? type(descriptor, ofKind: .enumeration),
        (descriptor + 16).word != 0
      else { return nil }
      // A field descriptor has a header of 16 bytes, and records of 12 that end with the name.
      let fields = (descriptor + 16).relativeTarget
      let names = (0..<Int((fields + 12).word)).map { index in
        String(cString: (fields + 24 + 12 * index).relativeTarget.assumingMemoryBound(to: CChar.self))
      }
      return (type, Kind(descriptor) == .enumeration, names)
    }
  }

  private static func descriptors() -> Set<UnsafeRawPointer> {
    var descriptors: Set<UnsafeRawPointer> = []
    withUnsafeMutablePointer(to: &descriptors) {
      enumerateSections(
        { sections, context in
          context.assumingMemoryBound(to: Set<UnsafeRawPointer>.self).pointee
            .formUnion(Conformances.typeDescriptors(in: sections))
          return true
        }, $0)
    }
    return descriptors
  }

  /// `MetadataSections` starts with four words, followed by the range of the protocols and that of the conformances.
  private static func typeDescriptors(in sections: UnsafeRawPointer) -> [UnsafeRawPointer] {
    let words = sections.assumingMemoryBound(to: Int.self)
    guard let start = UnsafeRawPointer(bitPattern: words[6]) else { return [] }
    return stride(from: 0, to: words[7], by: 4).compactMap { offset in
      guard (start + offset).word != 0 else { return nil }
      let conformance = (start + offset).relativeTarget
      let isDirectReference = (conformance + 12).word >> 3 & 7 == 0
      return isDirectReference ? (conformance + 4).relativeTarget : nil
    }
  }

  private static func plainEnum(_ descriptor: UnsafeRawPointer) -> PlainEnum? {
    guard let type = self.type(descriptor, ofKind: .enumeration), (descriptor + 20).word & 0xff_ffff <= 1
    else {
      return nil
    }
    var parent = (descriptor + 4).relativeTarget
    while Kind(parent) == .anonymous { parent = (parent + 4).relativeTarget }
    return PlainEnum(
      type: type, hasPayload: (descriptor + 20).word & 0xff_ffff == 1, caseCount: Int((descriptor + 24).word),
      enclosingStruct: self.type(parent, ofKind: .structure))
  }

  private enum Kind: Int32 {
    case anonymous = 2
    case structure = 17
    case enumeration = 18

    /// Nil for other kinds, and for the odd address that marks an indirect reference.
    init?(_ descriptor: UnsafeRawPointer) {
      guard Int(bitPattern: descriptor) & 1 == 0 else { return nil }
      self.init(rawValue: descriptor.word & 0x1f)
    }
  }

  private static func type(_ descriptor: UnsafeRawPointer, ofKind kind: Kind) -> Any.Type? {
    guard Kind(descriptor) == kind, !descriptor.isGeneric else { return nil }
    // The optimizer drops the accessor of a type whose metadata nothing needs.
    guard (descriptor + 12).word != 0 else { return nil }
    let accessor = unsafeBitCast(
      (descriptor + 12).relativeTarget, to: (@convention(c) (Int) -> UnsafeRawPointer).self)
    return unsafeBitCast(accessor(0), to: Any.Type.self)
  }
}

@_silgen_name("swift_enumerateAllMetadataSections")
private func enumerateSections(
  _ body: @convention(c) (UnsafeRawPointer, UnsafeMutableRawPointer) -> Bool,
  _ context: UnsafeMutableRawPointer)

extension UnsafeRawPointer {
  fileprivate var word: Int32 { load(as: Int32.self) }
  fileprivate var isGeneric: Bool { word & 0x80 != 0 }
  fileprivate var relativeTarget: UnsafeRawPointer { self + Int(word) }
}
