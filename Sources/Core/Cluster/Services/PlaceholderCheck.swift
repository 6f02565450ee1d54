import TextTemplates

/// Evaluates the placeholders of one service for an imaginary task, without building their results.
public struct PlaceholderCheck {
  /// The limit on the placeholders' total size. The values that they pass to functions count too.
  public static let maximumBytes = 256 << 10

  /// The actions that cannot be evaluated. Incomplete if `isTooLarge`.
  public private(set) var unknown: [String] = []
  public var isTooLarge: Bool { budget < 0 }

  private let image: String
  private let serviceLabels: [Setting]
  /// Most services have no placeholder, and need no context.
  private lazy var context = TemplateContext.sample(image: image, serviceLabels: serviceLabels)
  private var budget: Int

  public init(image: String, serviceLabels: [Setting], limit: Int = maximumBytes) {
    self.image = image
    self.serviceLabels = serviceLabels
    budget = limit
  }

  public mutating func add(_ text: String) {
    guard !isTooLarge, TextTemplate.mayHaveActions(text) else { return }
    let context = context
    let failures = TextTemplate(text).failures(context, budget: &budget)
    if !isTooLarge { unknown += failures }
  }

  fileprivate static func tooLarge(_ service: Service) -> String {
    "service \(service.name.prefix(63)): its placeholders expand to more than \(maximumBytes >> 10) KiB"
  }
}

extension Service {
  /// Why the service's placeholders cannot be filled in; nil if they can.
  func placeholderRefusal(at level: FeatureLevel) -> String? {
    guard level >= .limitsPlaceholders else {
      return refusal(ofUnknown: releasedUnknownPlaceholders(at: level))
    }
    let check = template.checkPlaceholders(serviceLabels: labels)
    return check.isTooLarge ? PlaceholderCheck.tooLarge(self) : refusal(ofUnknown: check.unknown)
  }

  private func refusal(ofUnknown placeholders: [String]) -> String? {
    placeholders.first.map { "service \(name): cannot evaluate the placeholder \($0)" }
  }
}
