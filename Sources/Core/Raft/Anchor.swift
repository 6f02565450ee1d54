/// A member that makes the compiler pass a large value by address.
///
/// A struct of only concrete members is copied for nearly every method that reads it: ten times three
/// kilobytes in each step of a manager. A struct with an existential member is not.
package struct Anchor: Hashable, Sendable {
  private let existential: any Sendable = ()

  package init() {}

  package static func == (left: Anchor, right: Anchor) -> Bool { true }

  package func hash(into hasher: inout Hasher) {}
}
