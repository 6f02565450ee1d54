extension Element {
  /// Interpolates the element's text, and records the result.
  func interpolate(_ raw: String) throws(Interpolation.Failure) -> String {
    guard reading.surroundings.fillsVariables, raw.utf8.contains(UInt8(ascii: "$")) else { return raw }
    let use = reading.use
    let variables = countedVariables()
    var isInserted = false
    func lookUp(_ name: String) -> String? {
      let value = variables(name)
      if value != nil { isInserted = true }
      return value
    }
    use.note(VariableUse.Result(source: .text(raw), value: nil), at: place)
    let text = try Interpolation.expand(raw, by: use.rules, variables: lookUp) { name in
      warning(
        unset: name, "the variable `\(name)` is not set and expands to an empty string",
        remedy: "set it, or write a default: ${\(name):-value}")
    }
    use.note(VariableUse.Result(source: .text(raw), value: text), at: place)
    if isInserted { use.noteInsertion(into: text, writtenAs: raw, at: place) }
    return text
  }

  /// The value of a variable that the element names without `$`; nil if it is not set.
  func variable(_ name: String) -> String? {
    let value = reading.surroundings.variables(name)
    reading.use.note(VariableUse.Result(source: .variable(name), value: value), at: place)
    return value
  }
}
