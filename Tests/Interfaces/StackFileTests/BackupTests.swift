import Cluster
import StackFile
import Testing

@Suite("A database's backup")
struct BackupTests {
  private func text(_ keys: String, parameters: String = "{}") -> String {
    "x-databases:\n  d:\n    zones: [a]\n    parameters: \(parameters)\n    backup: {\(keys)}"
  }

  @Test("a directory alone gives nightly backups and a weekly drill")
  func defaults() throws {
    let expected = try BackupSettings(
      repository: "/mnt/backups", schedule: Schedule("0 2 * * *"), drill: Schedule("0 4 * * 0"))
    #expect(try parse(text("repository: /mnt/backups/")).0.databases.first?.backup == expected)
  }

  @Test("a variable can give a number of backups, and `never`")
  func variables() throws {
    let file = text("repository: /a, retention: '${N}', drill: '${D}'")
    let backup = try #require(try parse(file, variables: ["N": "3", "D": "never"]).0.databases.first?.backup)
    #expect(backup.retention == 3 && !backup.isRetentionInDays && backup.drill == nil)
  }

  @Test("a bucket with dots goes into the path")
  func dots() throws {
    let keys = "repository: 's3://a.b', access_key: a, secret_key: b, endpoint: e, passphrase: c"
    #expect(try parse(text(keys)).0.databases.first?.backup?.usesPathStyle == true)
  }

  @Test("S3 with all keys")
  func whole() throws {
    let keys = """
      repository: 's3://bucket/a/b', endpoint: 'https://s3.example:9000', region: eu, path_style: true, \
      ca_file: /ca.pem, access_key: id, secret_key: key, passphrase: words, schedule: '@hourly', drill: never, \
      full_every: 1d, retention: 3, queue_limit: 1gb, processes: 4
      """
    var expected = BackupSettings(repository: "s3://bucket/a/b", schedule: try Schedule("@hourly"))
    expected.endpoint = "s3.example:9000"
    expected.region = "eu"
    expected.usesPathStyle = true
    expected.authorityFile = "/ca.pem"
    expected.accessKey = "id"
    expected.secretKey = "key"
    expected.passphrase = "words"
    expected.fullEveryDays = 1
    expected.processes = 4
    expected.retention = 3
    expected.isRetentionInDays = false
    expected.queueLimitBytes = 1 << 30
    #expect(try parse(text(keys)).0.databases.first?.backup == expected)
  }

  @Test(
    "an endpoint of Amazon's gives the default region",
    arguments: [
      ("s3.eu-central-1.amazonaws.com", "eu-central-1"),
      ("https://s3-eu-west-1.amazonaws.com:443", "eu-west-1"),
      ("s3-fips.dualstack.us-gov-west-1.amazonaws.com", "us-gov-west-1"),
      ("s3.cn-north-1.amazonaws.com.cn", "cn-north-1"), ("s3.amazonaws.com", "us-east-1"),
      ("s3-external-1.amazonaws.com", "us-east-1"), ("s3.eu-west-1.example.org", "us-east-1"),
    ])
  func regions(endpoint: String, region: String) throws {
    let keys =
      "repository: 's3://b', access_key: a, secret_key: b, endpoint: '\(endpoint)', unencrypted: true"
    #expect(try parse(text(keys)).0.databases.first?.backup?.region == region)
  }

  @Test(
    "each mistake is one error at its line",
    arguments: [
      "schedule: '@daily'", "repository: backups", "repository: /a/../b", "repository: 's3://'",
      "repository: /a, schedule: often", "repository: /a, retention: 2w", "repository: /a, retention: 0",
      "repository: /a, full_every: 7", "repository: /a, queue_limit: 1mb", "repository: /a, passphrase: ''",
      "repository: /a, region: eu", "repository: 's3://b', access_key: a, secret_key: b, passphrase: c",
      "repository: 's3://b', access_key: a, secret_key: b, endpoint: e",
      "repository: 's3://b', access_key: a, secret_key: b, endpoint: e, unencrypted: false",
      "repository: 's3://b', access_key: a, secret_key: b, endpoint: e, unencrypted: true, passphrase: c",
      "repository: 's3://b', access_key: a, secret_key: b, endpoint: 'http://plain'",
      "repository: /a, passphrase_secret: unknown",
      "repository: 's3://a.b', access_key: a, secret_key: b, endpoint: e, path_style: false",
    ])
  func mistakes(_ keys: String) {
    #expect(diagnostics(text(keys)).map { "\($0.severity) \($0.line)" } == ["error 5"])
  }

  @Test(
    "tercet.backup-first needs a job and a database with backups",
    arguments: [
      ("mode: replicated-job", "d", []), ("mode: replicated", "d", ["error"]),
      ("mode: replicated-job", "e", ["error"]), ("mode: replicated-job", "other", ["warning"]),
    ] as [(String, String, [String])])
  func label(_ mode: String, _ database: String, _ expected: [String]) {
    let rest = "\n  e: {zones: [a], port: 5433}\nservices:\n  pack:\n    image: x:1\n"
    let deploy = "    deploy: {\(mode), labels: [tercet.backup-first=\(database)]}"
    #expect(diagnostics(text("repository: /a") + rest + deploy).map { "\($0.severity)" } == expected)
  }

  @Test("an operator's archive_command excludes it")
  func ownCommand() {
    let found = diagnostics(text("repository: /a", parameters: "{archive_command: 'true'}"))
    #expect(found.map(\.message) == ["`backup` archives the WAL itself"])
  }
}
