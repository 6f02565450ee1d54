import Foundation
import Support
import Testing

@Suite("Replaced files")
struct ReplacedFilesTests {
  @Test("only code from installed files counts, each file once")
  func maps() throws {
    let file = FileManager.default.temporaryDirectory.appending(path: "maps-\(UUID())").path
    defer { unlink(file) }
    let rows = [
      ("r--p", "/usr/sbin/haproxy (deleted)"), ("r-xp", "/usr/sbin/haproxy (deleted)"),
      ("r-xp", "/usr/sbin/haproxy (deleted)"), ("r-xp", "/usr/lib/libc.so.6"),
      ("r-xp", "/usr/lib/libssl.so.3.dpkg-new (deleted)"), ("r-xp", "/opt/my site/lib.so (deleted)"),
      ("r--p", "/usr/lib/locale/locale-archive (deleted)"), ("rwxs", "/dev/zero (deleted)"),
      ("r-xp", "/memfd:runc_cloned:/proc/self/exe (deleted)"),
      ("r-xp", "/var/lib/varnish/varnishd/vcl_boot.1/vgc.so (deleted)"), ("rwxp", ""),
    ]
    try rows.map { "7f00-7f10 \($0) 00000000 fe:00 42              \($1)\n" }.joined()
      .write(toFile: file, atomically: false, encoding: .utf8)
    #expect(
      ReplacedFiles.read(maps: file) == ["/usr/sbin/haproxy", "/usr/lib/libssl.so.3", "/opt/my site/lib.so"])
    #expect(ReplacedFiles.read(maps: file + "-missing") == [])
  }
}
