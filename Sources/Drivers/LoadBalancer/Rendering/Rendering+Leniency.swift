// Passing on HTTP that breaks the standard and that servers and clients accept, such as UTF-8 in a URL.

extension Rendering {
  /// - Parameter message: `request` for a frontend, `response` for a backend.
  @Lines func acceptInvalid(_ message: String) -> [String] {
    ".if version_atleast(3.1)"
    "option accept-unsafe-violations-in-http-\(message)"
    ".else"
    "option accept-invalid-http-\(message)"
    ".endif"
  }

  /// A server might read `Transfer-Encoding :` or `X-Forwarded-For :` as the header that HAProxy has not seen.
  var denyAmbiguousHeaders: String {
    "http-request deny deny_status 400 if { req.hdr_names -m reg '[^!-~]' }"
  }
}
