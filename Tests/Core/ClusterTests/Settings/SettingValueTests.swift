import Cluster
import Testing
import WireFormat

@Suite("Receivers and HAProxy's keys as cluster settings")
struct SettingValueTests {
  private static let all = [
    Setting("webhook", "https://chat.test/services/hidden-1?key=hidden-2"),
    Setting("sentry", "https://hidden-3@sentry.test/4"), Setting("heartbeat", "http://[::1]:81/hidden-4"),
    Setting("mailServer", "smtp://mail.test"), Setting("mailUser", "me@mail.test"),
    Setting("mailPassword", "hidden-5"), Setting("mailTo", "a@mail.test, b@mail.test"),
    Setting("accessLog", "[::1]:514"), Setting("trustedProxies", "10.0.0.0/8,::1"),
  ]

  private var replica = Replica()

  init() { replica.accept(.raise(.current), .settings(.values(Self.all))) }

  @Test("the settings survive a snapshot, and mail has defaults")
  func stored() throws {
    let settings = try State(decoding: replica.state.encoded()).settings
    #expect(settings.values == Self.all.sorted())
    let mail = try #require(MailSettings(settings.values))
    #expect(mail.server.port == 587 && mail.sender == "me@mail.test" && mail.recipients.count == 2)
  }

  @Test(
    "a bad value changes nothing, and is not repeated",
    arguments: [
      Setting("hidden", "x"), Setting("webhook", "hidden"), Setting("webhook", "https://a:hidden@chat.test/"),
      Setting("webhook", "https:///hidden"), Setting("webhook", "https://chat.test:65536/hidden"),
      Setting("webhook", "https://chat.test/hidden%2"), Setting("heartbeat", "ftp://chat.test/hidden"),
      Setting("sentry", "https://hidden@sentry.test/"), Setting("mailServer", "smtp://a:hidden@mail.test"),
      Setting("mailServer", "smtp+plain://mail.test"), Setting("mailPassword", ""), Setting("mailTo", ""),
      Setting("mailPassword", "hidden\nurl = x"),
      Setting("mailPassword", String(repeating: "x", count: 2_001)),
      Setting("mailTo", "a@mail.test\r\nBcc: hidden@mail.test"), Setting("mailFrom", "A <hidden@mail.test>"),
      Setting("accessLog", "/dev/log hidden"), Setting("accessLog", "hidden:514"),
      Setting("accessLog", "10.0.0.9"), Setting("webhookFormat", "hidden"),
      Setting("trustedProxies", "10.0.0.1/8"), Setting("trustedProxies", ","),
      Setting("trustedProxies", "hidden"), Setting("proxyProtocolFrom", "10.0.0.1 }"),
      Setting("proxyProtocolFrom", String(repeating: "::1,", count: 8_001)),
    ])
  mutating func refused(setting: Setting) {
    let before = replica.state.settings
    let intent = Intent.settings(.values([Setting("accessLog", "off"), setting]))
    let outcome = replica.apply(intent)
    #expect(outcome.isRefused && replica.state.settings == before)
    #expect(!"\(outcome) \(intent.summary)".contains("hidden"))
  }

  @Test("removing the mail server removes its login")
  mutating func removal() {
    replica.accept(.settings(.values([Setting("mailServer", "")])))
    #expect(SettingName.mail.allSatisfy { replica.state.settings[$0] == nil })
  }

  @Test("the webhook's format is removed with the webhook")
  mutating func webhookFormat() {
    let intent = Intent.settings(.values([Setting("webhookFormat", "teams")]))
    replica.accept(intent)
    #expect(replica.state.settings[.webhookFormat] == "teams")
    replica.accept(.settings(.values([Setting("webhook", "")])))
    #expect(replica.state.settings[.webhookFormat] == nil)
  }

  @Test("a worker gets HAProxy's settings, and no receiver")
  func worker() {
    let state = WorkerProjection(replica.state).state(for: "w")
    #expect(state.settings.values.map(\.name) == ["accessLog", "trustedProxies"])
    #expect(!String(decoding: state.encoded(), as: UTF8.self).contains("hidden"))
  }

  @Test("a token is masked apart from its URL too")
  func masks() {
    let redactor = Redactor(KnownSecrets(replica.state).values())
    #expect(
      redactor.apply(to: "services hidden-1 hidden-2 hidden-3 hidden-4 hidden-5")
        == "services *** *** *** *** ***")
  }
}
