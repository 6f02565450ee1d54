internal import Cluster

/// A service's `secrets` and `configs`, in their short and long forms.
struct SecretMountReader {
  let definitions: SecretDefinitions

  private static let keys = Keys(known: ["source", "target", "uid", "gid", "mode"])

  /// The mounts, sorted by target; nil if there are none.
  func read(_ service: Record, beside volumes: [Mount]) -> [SecretMount]? {
    var mounts: [SecretMount] = []
    var seen: Set<SecretMount> = []
    var targets = Set(volumes.map(\.target))
    for kind in [SecretID.Kind.secret, .config] {
      for item in service[kind.rawValue + "s"]?.list() ?? [] {
        guard let mount = read(item, kind: kind), seen.insert(mount).inserted else { continue }
        if !targets.insert(mount.target).inserted {
          item.error("`\(mount.target)` is the target of another mount", remedy: "give it another `target`")
        }
        mounts.append(mount)
      }
    }
    return mounts.isEmpty ? nil : mounts.sorted { $0.target < $1.target }
  }

  private func read(_ item: Element, kind: SecretID.Kind) -> SecretMount? {
    let record = item.isMapping ? Record(item, Self.keys) : nil
    guard let source = item.isMapping ? record?["source"] : item else {
      item.error("the \(kind.rawValue) has no `source`")
      return nil
    }
    guard let (key, id) = definitions.resolve(source, kind: kind) else { return nil }
    let written = record?["target"]?.text() ?? ""
    let target = Self.absolute(written.isEmpty ? key : written, kind: kind)
    guard target != "/" else {
      item.error("the target must be a file")
      return nil
    }
    func number(_ key: String) -> Int {
      guard let element = record?[key], element.optionalText() != nil else { return 0 }
      return element.integer(0...SecretMount.maximumID) ?? 0
    }
    return SecretMount(
      id, target: target, user: number("uid"), group: number("gid"),
      mode: record?["mode"].flatMap(Self.mode) ?? 0o444)
  }

  /// Relative targets start from /run/secrets, or from / for a config.
  private static func absolute(_ target: String, kind: SecretID.Kind) -> String {
    EngineRules.cleaned(kind == .secret && !target.hasPrefix("/") ? "/run/secrets/" + target : target)
  }

  /// Reads a mode as in YAML 1.1, which Docker reads: `0440` and `0o440` are octal, and `440` is decimal.
  private static func mode(_ element: Element) -> Int? {
    guard let text = element.nonEmptyText() else { return nil }
    let isOctal = text.hasPrefix("0")
    let digits = text.hasPrefix("0o") ? text.dropFirst(2) : text[...]
    guard let mode = Int(digits, radix: isOctal ? 8 : 10), (0...0o7777).contains(mode) else {
      element.error("`\(text)` is not a file mode", remedy: "write it in octal, such as 0440")
      return nil
    }
    if !isOctal, text.count == 3, Int(text, radix: 8) != nil, mode >= 400 {
      let message = "`\(text)` is decimal and means 0\(String(mode & 0o777, radix: 8))"
      let remedy = "write `0\(text)` for octal"
      // `docker stack config` prints the usual modes in decimal.
      if [0o640, 0o644, 0o660, 0o664, 0o666, 0o711, 0o744, 0o770, 0o777].contains(mode) {
        element.warning(.asInSwarm, message, remedy: remedy)
      } else {
        element.refuse(message, remedy: remedy)
      }
    }
    return mode & 0o777
  }
}
