import Cluster

/// The values of variables whose names sound like a secret's. A stack file may put one anywhere, as in
/// `redis-cli -a ${REDIS_PASSWORD} ping`, where nothing but the value itself tells that it is one.
struct SecretValues {
  private let values: Set<String>

  /// - Parameter variables: those used to read the file.
  init(of stacks: [Stack], variables: [String: String]) {
    let settings =
      stacks.flatMap(\.services).flatMap(\.template.environment) + variables.map { Setting($0.key, $0.value) }
    let defined = stacks.flatMap { $0.secrets ?? [] }.filter { $0.id.kind == .secret }.compactMap(
      \.content?.text)
    let named = settings.filter { Setting.soundsSecret($0.name) }.map(\.value)
    values = Set((named + defined).filter(Self.isDistinctive))
  }

  /// Short values, and switches such as ALLOW_EMPTY_PASSWORD, occur in many texts by chance.
  private static func isDistinctive(_ value: String) -> Bool {
    value.count >= 4 && !["true", "false"].contains(value.lowercased())
  }

  func occur(in text: String) -> Bool { values.contains { text.contains($0) } }
}
