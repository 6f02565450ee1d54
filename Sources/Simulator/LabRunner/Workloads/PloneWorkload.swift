import Cluster
import Foundation

/// The site of `deploy/examples/plone`, through HTTPS and its REST API.
struct PloneWorkload: Workload {
  let login: DatabaseLogin
  let service = ServiceName(stack: "plone", service: "backend")
  let host = "www.plone.test"
  let pace = Pace(visit: 1, edit: 4, reread: 3)
  let limits = ClientChecks.Limits(recovery: 120, taskStart: 40, needsDatabase: true)
  let followsLoad = false
  private let layout: LabLayout
  private let deployed: Stack
  private let editorHeaders: [String]

  /// Builds the images and deploys the site.
  init(deployingOn lab: Lab) throws(Finding) {
    layout = lab.layout
    try lab.run(
      program: ["/usr/bin/python3", "-B", lab.options.source + "/deploy/lab.d/python/stack.py"],
      seconds: 1_800)
    let response = OperatorAPI(layout, isCancelled: lab.options.isInterrupted).get("/v1/stacks/plone", at: .c)
    guard let stack = try? JSONDecoder().decode(Stack.self, from: response.body),
      let database = stack.databases.first,
      let password = stack.services.flatMap(\.template.environment).first(where: {
        $0.name == "ADMIN_PASSWORD"
      })
    else { throw Finding(.lab, "the Plone stack cannot be read: \(response.error ?? "it has another form")") }
    deployed = stack
    login = DatabaseLogin(name: database.name, port: database.port, password: database.password)
    editorHeaders = [
      "Accept: application/json", "Content-Type: application/json",
      "Authorization: Basic " + Data("admin:\(password.value)".utf8).base64EncodedString(),
    ]
  }

  /// A scenario's image becomes a variable of the backend, which replaces its tasks all the same.
  func stack(_ release: Release) -> Stack {
    var stack = deployed
    for place in stack.services.indices where stack.services[place].name == service.service {
      if release.image != "shop:1" {
        stack.services[place].template.environment.append(Setting("TERCET_SIM_RELEASE", release.image))
        stack.services[place].template.environment.sort()
      }
      stack.services[place].mode = .replicated(release.replicas)
      stack.services[place].update.order = release.order
    }
    if release.isMisconfigured { stack.databases[0].parameters.append(Release.invalidParameter) }
    return stack
  }

  var logins: [DatabaseLogin] { [login] }

  func site(_ release: Release) -> [Stack] { [stack(release)] }

  func prepare(_ client: HTTPClient) { client.trust(layout.directory + "/plone/root.pem") }

  private func call(_ method: String, _ path: String, _ body: String?, _ zone: Zone, _ client: HTTPClient)
    -> HTTPClient.Response
  {
    client.request(
      method, "https://\(host)/++api++\(path)", address: layout.address(zone), headers: editorHeaders,
      body: body,
      seconds: 30)
  }

  /// Uncached, so that it needs Plone and the database.
  func visit(_ zone: Zone, with client: HTTPClient) -> String? {
    client.request("GET", "https://\(host)/++api++/@site?probe", address: layout.address(zone), seconds: 15)
      .error
  }

  func createPage(in zone: Zone, with client: HTTPClient) -> String? {
    let name = "p" + String(UInt64.random(in: 0 ... .max), radix: 36)
    let page = #"{"@type":"Document","id":"\#(name)","title":"edition-old","exclude_from_nav":true}"#
    guard call("POST", "/", page, zone, client).error == nil,
      call("POST", "/\(name)/@workflow/publish", "{}", zone, client).error == nil
    else { return nil }
    return "/" + name
  }

  func changePage(_ path: String, in zone: Zone, with client: HTTPClient) -> Bool {
    call("PATCH", path, #"{"title":"edition-new"}"#, zone, client).error == nil
  }

  func readPage(_ path: String, in zone: Zone, with client: HTTPClient) -> Bool? {
    let response = client.request("GET", "https://\(host)\(path)", address: layout.address(zone), seconds: 10)
    // A zone without a healthy Varnish uses the other's.
    guard response.status == 200, client.header("X-Served-By") == "varnish-\(zone)" else { return nil }
    return response.text.contains("<title>edition-new")
  }

  func lostChanges(of paths: [String], with client: HTTPClient) throws(Finding) -> [String] {
    struct Listing: Decodable {
      struct Item: Decodable {
        var id: String
        var title: String
      }

      var items: [Item]
    }
    var lost: Set<String> = []
    for zone in Zone.data {
      let response = call(
        "GET", "/@search?portal_type=Document&metadata_fields=id&b_size=100000", nil, zone, client)
      guard let listing = try? JSONDecoder().decode(Listing.self, from: response.body) else {
        throw Finding(
          .convergence, "Plone in zone \(zone) does not list its pages: \(response.error ?? "bad JSON")")
      }
      lost.formUnion(
        Set(paths).subtracting(listing.items.filter { $0.title == "edition-new" }.map { "/" + $0.id }))
    }
    return lost.sorted()
  }
}
