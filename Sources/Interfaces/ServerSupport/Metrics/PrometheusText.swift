/// Prometheus' text format 0.0.4: a family's HELP and TYPE once, then its samples.
package struct PrometheusText {
  package enum MetricType: String, Sendable {
    case counter, gauge, histogram
  }

  package static let contentType = "text/plain; version=0.0.4; charset=utf-8"

  package private(set) var text = ""
  /// The same metrics as structured values, for other formats.
  package private(set) var families: [MetricFamily] = []
  private var family = ""

  package init() {}

  /// Opens a family; samples follow until the next one.
  mutating func family(_ name: String, _ type: MetricType, help: String) {
    family = name
    families.append(MetricFamily(name, type, help: help))
    text += "# HELP \(name) \(Self.escaped(help, quotes: false))\n# TYPE \(name) \(type.rawValue)\n"
  }

  /// A sample of the open family.
  mutating func sample(_ value: Double, suffix: String = "", labels: [MetricLabel] = []) {
    families[families.count - 1].samples.append(.init(value, suffix: suffix, labels: labels))
    text += family + suffix
    if !labels.isEmpty {
      let pairs = labels.map { "\($0.name)=\"\(Self.escaped($0.value, quotes: true))\"" }
      text += "{\(pairs.joined(separator: ","))}"
    }
    text += " \(Self.number(value))\n"
  }

  /// A family with a single sample.
  mutating func single(
    _ name: String, _ type: MetricType, help: String, _ value: Double, labels: [MetricLabel] = []
  ) {
    family(name, type, help: help)
    sample(value, labels: labels)
  }

  /// Formats whole numbers without a fraction.
  package static func number(_ value: Double) -> String {
    if value == value.rounded(), abs(value) < 1e15 { return String(Int64(value)) }
    if value == .infinity { return "+Inf" }
    if value == -.infinity { return "-Inf" }
    return value.isNaN ? "NaN" : "\(value)"
  }

  private static func escaped(_ text: String, quotes: Bool) -> String {
    var result = ""
    for character in text.unicodeScalars {
      switch character {
      case "\\": result += "\\\\"
      case "\n": result += "\\n"
      case "\"" where quotes: result += "\\\""
      default: result.unicodeScalars.append(character)
      }
    }
    return result
  }
}
