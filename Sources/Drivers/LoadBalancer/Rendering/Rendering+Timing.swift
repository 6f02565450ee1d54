// Measures how long requests wait for their responses. HAProxy counts them in a stick table, so tercetd's work does
// not grow with the traffic, and no request waits for tercetd. `RouteTiming` reads the table.
//
// The relay measures, because it also sees the time that a request is held or spends on its way to a peer, and because
// the router has no free counter. A key is `ROUTE/ARRIVAL/WAIT`:
//
// | `WAIT` | Tracks a request from | For |
// |---|---|---|
// | `open` | its arrival | All requests |
// | Rounded milliseconds | its response's header | The timed requests |
// | Empty | its response's header | Streams, uploads and refusals |

extension Rendering {
  static let timingTableName = "tercet:timing"

  /// A longer request body may take longer to send than to process.
  private static let uploadBytes = 256 << 10
  /// A wait of at least `from` milliseconds is rounded to a multiple of `step`, which changes it by 5% at most.
  private static let roundingSteps = [1, 10, 100, 1_000, 10_000].flatMap { (unit: Int) in
    [
      (from: 20 * unit, step: 2 * unit), (from: 50 * unit, step: 5 * unit),
      (from: 100 * unit, step: 10 * unit),
    ]
  }

  /// No entry expires, so the counts only rise. A route has a few hundred entries at most.
  var timingTable: String {
    section("backend \(Self.timingTableName)") {
      "stick-table type string len 512 size 1m store conn_cur,conn_cnt"
    }
  }

  /// Sets `txn.wait` to the milliseconds until the response's header, except for streams, uploads and refusals.
  /// The quick 503 for a service without tasks would make that service look fast.
  @Lines var measureWait: [String] {
    "http-request set-var(txn.is_upload) bool(1) if { req.hdr_val(content-length) gt \(Self.uploadBytes) }"
    "http-response set-var(txn.wait) date(0,ms),sub(txn.began) "
      + "unless { var(txn.is_upload) -m found } || { status 503 } || \(Self.isStream)"
  }

  /// The rules that count the wait, for a relay.
  ///
  /// - Parameter isEntry: the condition under which the request has passed no other relay.
  @Lines func countWait(isEntry: String) -> [String] {
    let setPrefix = "http-request set-var(txn.timing) unique-id,field(1,/)"
    "\(setPrefix),concat(/\(RouteTiming.Arrival.forwarded)/)"
    "\(setPrefix),concat(/\(RouteTiming.Arrival.entered)/) if \(isEntry)"
    "http-request track-sc0 var(txn.timing),concat(\(RouteTiming.openKey)) table \(Self.timingTableName)"
    measureWait
    "http-response set-var(txn.step) int(1)"
    for (from, step) in Self.roundingSteps {
      "http-response set-var(txn.step) int(\(step)) if { var(txn.wait) -m int ge \(from) }"
    }
    "http-response set-var(txn.wait) var(txn.step),div(2),add(txn.wait),div(txn.step),mul(txn.step) "
      + "if { var(txn.wait) -m found }"
    "http-response track-sc1 var(txn.timing),concat(,txn.wait) table \(Self.timingTableName)"
  }
}
