import CLab
import Foundation

/// A blocking HTTP client on libcurl that keeps its connections. For one thread at a time.
final class HTTPClient {
  struct Response {
    /// 0 if there was no complete response.
    var status: Int
    var body: Data
    var transportError: String?

    var text: String { String(decoding: body, as: UTF8.self) }
    /// Nil for a success.
    var error: String? {
      (200..<300).contains(status)
        ? nil
        : transportError
          ?? "\(status) \(text.prefix(200).split(whereSeparator: \.isWhitespace).joined(separator: " "))"
    }
  }

  private static let isInitialized = curl_global_init(Int(CURL_GLOBAL_SSL)) == CURLE_OK
  private let handle: UnsafeMutableRawPointer?
  private let isCancelled: () -> Bool
  private var receive: (Data) -> Void = { _ in }

  /// - Parameter isCancelled: ends a request within a second.
  init(isCancelled: @escaping () -> Bool) {
    self.isCancelled = isCancelled
    handle = Self.isInitialized ? curl_easy_init() : nil
    // Never through a proxy of the environment.
    set(CURLOPT_PROXY, "")
    // Keepalives end a stream from a zone that has lost power.
    for option in [CURLOPT_NOSIGNAL, CURLOPT_TCP_KEEPALIVE, CURLOPT_TCP_KEEPIDLE, CURLOPT_TCP_KEEPINTVL] {
      tercet_curl_set_number(handle, option, 1)
    }
    tercet_curl_set_number(handle, CURLOPT_MAXCONNECTS, 16)
    tercet_curl_set_number(handle, CURLOPT_CONNECTTIMEOUT_MS, 2_000)
    tercet_curl_set_number(handle, CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_1_1))
    tercet_curl_set_callbacks(
      handle,
      { bytes, _, count, context in
        guard let bytes, let context else { return 0 }
        Unmanaged<HTTPClient>.fromOpaque(context).takeUnretainedValue().receive(
          Data(bytes: bytes, count: count))
        return count
      },
      { context, _, _, _, _ in
        context.map { Unmanaged<HTTPClient>.fromOpaque($0).takeUnretainedValue().isCancelled() } == true
          ? 1 : 0
      }, Unmanaged.passUnretained(self).toOpaque())
  }

  deinit { curl_easy_cleanup(handle) }

  private func set(_ option: CURLoption, _ text: String) { tercet_curl_set_text(handle, option, text) }

  /// Trusts only this authority.
  func trust(_ authority: String) {
    set(CURLOPT_CAINFO, authority)
    tercet_curl_set_text(handle, CURLOPT_CAPATH, nil)
  }

  func identify(certificate: String, key: String) {
    set(CURLOPT_SSLCERT, certificate)
    set(CURLOPT_SSLKEY, key)
  }

  func connect(from address: String) { set(CURLOPT_INTERFACE, "host!" + address) }

  func connect(toSocket path: String) { set(CURLOPT_UNIX_SOCKET_PATH, path) }

  /// A header of the last response.
  func header(_ name: String) -> String? { tercet_curl_header(handle, name).map { String(cString: $0) } }

  /// - Parameters:
  ///   - address: where to connect instead of the URL's host.
  ///   - seconds: the limit for the whole request; 0 for none.
  ///   - stream: takes the body as it arrives, instead of the response.
  func request(
    _ method: String = "GET", _ url: String, address: String? = nil, headers: [String] = [],
    body: String? = nil,
    seconds: Double, stream: ((Data) -> Void)? = nil
  ) -> Response {
    var received = Data()
    receive = stream ?? { received.append($0) }
    let headerList = (headers + ["Expect:"]).reduce(nil) { curl_slist_append($0, $1) }
    let route = address.flatMap { curl_slist_append(nil, "::\($0):") }
    defer {
      receive = { _ in }
      curl_slist_free_all(headerList)
      curl_slist_free_all(route)
    }
    tercet_curl_set_pointer(handle, CURLOPT_HTTPHEADER, headerList)
    tercet_curl_set_pointer(handle, CURLOPT_CONNECT_TO, route)
    if let body {
      set(CURLOPT_COPYPOSTFIELDS, body)
    } else {
      tercet_curl_set_number(handle, CURLOPT_HTTPGET, 1)
    }
    set(CURLOPT_CUSTOMREQUEST, method)
    set(CURLOPT_URL, url)
    tercet_curl_set_number(handle, CURLOPT_TIMEOUT_MS, Int(seconds * 1_000))
    let code = curl_easy_perform(handle)
    guard code == CURLE_OK else {
      return Response(status: 0, body: received, transportError: String(cString: curl_easy_strerror(code)))
    }
    return Response(status: tercet_curl_status(handle), body: received)
  }
}
