/// The value of the setting `mailServer`.
package struct MailServer: Hashable, Sendable {
  /// The raw value is the scheme.
  package enum Security: String, Sendable {
    case startTLS = "smtp"
    case tls = "smtps"
    case plain = "smtp+plain"

    fileprivate var defaultPort: UInt16 {
      switch self {
      case .startTLS: 587
      case .tls: 465
      case .plain: 25
      }
    }
  }

  package let security: Security
  package let host: String
  package let port: UInt16

  init?(_ text: String) {
    guard let url = SettingURL(text), url.isServerOnly, let security = Security(rawValue: url.scheme) else {
      return nil
    }
    self.security = security
    host = url.host
    port = url.port ?? security.defaultPort
  }
}

/// The settings of the mail receiver.
package struct MailSettings: Hashable, Sendable {
  package let server: MailServer
  /// `USER:PASSWORD`.
  package let login: String?
  package let sender: String
  package let recipients: [String]

  /// Nil if mail is not set up.
  package init?(_ settings: [Setting]) {
    recipients = SettingName.items(of: settings[setting: .mailTo] ?? "")
    guard let server = settings[setting: .mailServer].flatMap(MailServer.init), let first = recipients.first
    else {
      return nil
    }
    let user = settings[setting: .mailUser]
    self.server = server
    login = user.map { "\($0):\(settings[setting: .mailPassword] ?? "")" }
    sender =
      settings[setting: .mailFrom] ?? user.flatMap { SettingName.isMailAddress($0) ? $0 : nil } ?? first
  }

  /// The reason why the mail settings do not fit together, or nil.
  static func refusal(of settings: [Setting]) -> String? {
    guard SettingName.mail.contains(where: { settings[setting: $0] != nil }) else { return nil }
    guard let mail = Self(settings) else {
      return
        "mail needs both mailServer and mailTo: set them in one command, or turn mail off with mailServer="
    }
    guard (settings[setting: .mailUser] == nil) == (settings[setting: .mailPassword] == nil) else {
      return "a login needs both mailUser and mailPassword: set or remove them in one command"
    }
    guard mail.login == nil || mail.server.security != .plain else {
      return "smtp+plain would send the password unencrypted: use smtp:// or smtps://, or remove the login"
    }
    return nil
  }
}
