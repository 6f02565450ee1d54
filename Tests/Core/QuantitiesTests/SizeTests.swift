import Quantities
import Testing

@Suite("Sizes as text")
struct SizeTests {
  static let sizes: [(Int64, String)] = [
    (0, "0 B"), (1, "1 B"), (1_023, "1023 B"), (1_024, "1 KiB"), (1_075, "1 KiB"), (1_076, "1.1 KiB"),
    (102_348, "99.9 KiB"), (102_349, "100 KiB"), (102_911, "100 KiB"), (102_912, "101 KiB"),
    (1_048_063, "1023 KiB"), (1_048_064, "1 MiB"), (1_000_000, "977 KiB"), (30_513_562, "29.1 MiB"),
    (268_435_456, "256 MiB"), (1_073_741_823, "1 GiB"), (1_649_267_441_664, "1.5 TiB"), (-1, "-1 B"),
    (-1_536, "-1.5 KiB"), (.max, "8 EiB"), (.min, "-8 EiB"),
  ]

  @Test("a size is rounded, in the largest unit that it then fills", arguments: sizes)
  func text(bytes: Int64, text: String) {
    #expect(SizeText(bytes: bytes).description == text)
  }

  @Test("the largest size does not overflow")
  func largest() {
    #expect(SizeText(bytes: UInt64.max).description == "16 EiB")
  }

  static let dockerSizes: [(String, Int64?)] = [
    ("0", 0), ("65536", 65_536), ("7b", 7), ("1k", 1_024), ("512m", 536_870_912), ("1 MB", 1_048_576),
    ("1.5GiB", 1_610_612_736), ("1.2g", 1_288_490_188), ("1e3", 1_000), ("9223372036854775807", .max),
    ("9223372036854775808", nil), ("8192p", nil), ("-1", nil), ("", nil), ("m", nil), ("1x", nil),
    ("1.2.3m", nil),
  ]

  @Test("Docker's units are powers of 1024", arguments: dockerSizes)
  func docker(text: String, bytes: Int64?) {
    #expect((try? DockerSize.bytes(text)) == bytes)
  }

  @Test(
    "a size in Docker's syntax reads back",
    arguments: ["0G", "1", "1025", "1K", "1536M", "2048G", "9223372036854775807"])
  func dockerText(text: String) throws {
    #expect(DockerSize.text(try DockerSize.bytes(text)) == text)
  }

  static let postgresSizes: [(String, UInt64?)] = [
    ("0", 0), ("5B", 5), ("1kB", 1_024), ("1mb", 1_048_576), ("2GB", 2_147_483_648),
    ("18446744073709551615", .max), ("18446744073709551616", nil), ("17179869184GB", nil), ("-1", nil),
    ("", nil), ("1.5MB", nil), ("1M", nil),
  ]

  @Test("Postgres' units are powers of 1024", arguments: postgresSizes)
  func postgres(text: String, bytes: UInt64?) {
    #expect(PostgresSize.bytes(text) == bytes)
  }

  static let postgresTexts: [(Int64, String)] = [
    (0, "0GB"), (2_097_151, "1MB"), (1_073_741_823, "1023MB"), (1_073_741_824, "1GB"),
    (1_610_612_736, "1536MB"),
  ]

  @Test("a size for Postgres is rounded down to whole MB", arguments: postgresTexts)
  func postgresText(bytes: Int64, text: String) {
    #expect(PostgresSize.text(bytes) == text)
  }
}
