// The log of failed and slow requests, and the optional access log. Neither has the query string, which may hold secrets.
//
// A frontend has one `log-format`, which belongs to the access log. So a failure is described in the structured data
// of RFC 5424, which only tercetd's socket gets. `RequestFailure` reads it.

extension Rendering {
  /// The rules for each frontend that speaks HTTP, before its other HTTP rules.
  @Lines var failureLog: [String] {
    "log unix@\(configuration.failureSocket) len \(RequestFailure.maximumBytes) format rfc5424 local0 err"
    "option log-separate-errors"
    "option dontlog-normal"
    // Without a byte count, HAProxy would log before the response has ended.
    "log-format %B"
    "log-format-sd '\(RequestFailure.format)'"
    "http-request set-var(txn.began) date(0,ms)"
    "http-request set-var(txn.method) method"
    "http-request set-var(txn.authority) req.fhdr(host)"
    "http-request set-var(txn.path) path"
    "http-after-response set-var(txn.status) status"
  }

  /// The rules for the router, after `failureLog`. A frontend that begins in TCP mode takes a server's 5xx
  /// for a normal response.
  @Lines var logErrorResponses: [String] {
    "no option dontlog-normal"
    "http-response set-log-level err if { status ge 500 }"
  }

  /// The rules for the router, after `logErrorResponses`.
  @Lines var logSlowResponses: [String] {
    measureWait
    "http-response set-log-level err if { var(txn.wait) -m int ge \(RequestFailure.slowMilliseconds) }"
  }

  /// The rules of the access log. They follow `failureLog`, whose variables they read.
  @Lines func accessLog(name: String, unless condition: String) -> [String] {
    if let target = configuration.accessLog {
      "log \(target) len 4096 \(target == "stdout" ? "format raw " : "")local0 info info"
      "no option dontlog-normal"
      "log-format '%ci:%cp [%t] \(name) %[var(txn.method)] %{+Q,+E}[var(txn.path)] "
        + "%[var(txn.status)] %B %Tt %ts'"
      "http-request set-log-level silent if \(condition)"
    }
  }
}
