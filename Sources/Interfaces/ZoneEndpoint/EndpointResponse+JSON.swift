import APIDocuments
import NIOHTTP1

extension EndpointResponse {
  /// A document of the API.
  static func json(_ status: HTTPResponseStatus, _ document: some Encodable) -> EndpointResponse {
    EndpointResponse(
      status: status, headers: [("content-type", "application/json")], body: JSON.text(document) + "\n")
  }
}
