/// A text that is not a number, a size or a duration in the expected syntax.
package struct MalformedQuantity: Error, Equatable {
  package let message: String

  package init(message: String) { self.message = message }
}
