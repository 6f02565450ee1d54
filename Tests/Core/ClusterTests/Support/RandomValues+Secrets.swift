import Cluster

extension RandomValues {
  mutating func secretID() -> SecretID { SecretID(bool() ? .config : .secret, text()) }

  mutating func secretContent() -> SecretContent { SecretContent(Array(text().utf8)) }

  mutating func secretDefinition() -> SecretDefinition {
    SecretDefinition(secretID(), version: text(), content: optional { $0.secretContent() })
  }

  mutating func secretMount() -> SecretMount {
    SecretMount(
      secretID(), version: optional { $0.text() }, target: text(), user: int(), group: int(), mode: int())
  }

  mutating func storedSecret() -> StoredSecret {
    var secret = StoredSecret(secretID())
    secret.current = optional { $0.text() }
    secret.stack = optional { $0.text() }
    secret.updatedMilliseconds = int64()
    secret.isWithheld = bool()
    secret.versions = list {
      .init(
        version: $0.text(), content: $0.secretContent(), stagedMilliseconds: $0.optional { $0.int64() },
        claims: $0.int(), isPending: $0.bool())
    }
    return secret
  }

  mutating func secretChange() -> SecretChange {
    switch below(5) {
    case 0: .create(secretDefinition(), replaces: bool())
    case 1: .stage(secretDefinition())
    case 2: .withhold(secretDefinition())
    case 3: .withdraw(secretDefinition())
    default: .remove(secretID())
    }
  }
}
