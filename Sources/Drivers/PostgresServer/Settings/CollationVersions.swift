internal import Cluster

/// The versions of the libraries with which a server compares text.
enum CollationVersions {
  /// Postgres gives no version for `C.UTF-8`, and other locales need not be installed, so the system is asked.
  static func glibc() async -> Setting? {
    // `glibc 2.36`
    let output = try? await Tools(binaries: "/usr/bin", owner: nil).run(
      "getconf", ["GNU_LIBC_VERSION"], in: "/")
    return output?.split(whereSeparator: \.isWhitespace).last.map { Setting("glibc", String($0)) }
  }

  /// The version of ICU's root collation; nil for a server without ICU.
  static func icu(_ connection: Connection) throws -> Setting? {
    let rows = try connection.query(
      """
      SELECT pg_collation_actual_version(oid) FROM pg_collation
      WHERE collname = 'und-x-icu' AND collnamespace = 'pg_catalog'::regnamespace
      """)
    return rows.first?[0].map { Setting("ICU", $0) }
  }
}
