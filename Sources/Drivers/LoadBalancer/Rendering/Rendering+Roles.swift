import Cluster

// Keeps the servers of database addresses up or down by their roles, also while tercetd is dead.
//
// HAProxy can close a server's sessions only when a check fails, so each server has a check that asks this HAProxy for
// the roles. Those checks are rare. One frequent check, the sweep, computes the roles of all databases and finds a server
// whose last answer is out of date. The sweep's request then goes to that server and fails, which makes HAProxy check the
// server at once. The sweep fails too, so it goes on with the next server at once.

extension Rendering {
  private typealias Roles = DatabaseProxy.Roles
  private static let sweepPath = "/sweep"
  private static let promptPath = "/prompt"
  /// The last server that the sweep has prompted, and 0 between two rounds. A prompt makes a running check time out, so a
  /// server gets only one in each round.
  private static let cursorVariable = "proc.sweep_cursor"

  var roleSections: [String] {
    guard !balancing.databases.isEmpty else { return [] }
    let frontend = section("frontend tercet:roles") {
      "mode http"
      "bind \(localSocket("roles"))"
      "http-request return status 503 if { path \(Self.promptPath) }"
      "acl sweep path \(Self.sweepPath)"
      "acl found var(txn.outdated) -m found"
      for (number, database) in balancing.databases.enumerated() { roleRules(of: database, number: number) }
      "http-request return status 503 if !sweep"
      "http-request set-var(\(Self.cursorVariable)) var(txn.outdated,0),field(1,/),add(0)"
      "http-request return status 200 if !found"
      "use_backend %[var(txn.outdated),field(2,/)]"
    }
    let sweep = section("backend tercet:sweep") {
      "option httpchk"
      "http-check send meth GET uri \(Self.sweepPath)"
      // It never counts as down, which HAProxy would log.
      "server tercet:roles \(localSocket("roles")) check inter 250ms fastinter 2ms rise 1 fall 1000000"
    }
    return [frontend, sweep]
  }

  /// After a 404 a server keeps its sessions and gets no retries.
  func roleChecks(_ database: DatabaseProxy, _ address: DatabaseProxy.Address) -> String {
    section("backend \(database.roleBackend(address))") {
      "mode http"
      "option httpchk"
      "http-check disable-on-404"
      "http-check send meth GET uri-lf /\(database.id)/\(address)/%[srv_name]"
      // An overloaded machine must not lose its sessions.
      "timeout check 1m"
      // With HAProxy 2.6, a prompt also brings a server up.
      "force-persist if TRUE"
      "option http-server-close"
      "http-request set-path \(Self.promptPath)"
      "use-server %[var(txn.outdated),field(3,/)] if TRUE"
      // HAProxy 3 does not check a server that is down any sooner for a prompt, so that has an interval of its own.
      for (position, _) in database.servers {
        "server \(position) \(localSocket("roles")) check inter 1m fastinter 20ms downinter 1s rise 1 fall 3 "
          + "observe layer7 error-limit 1 on-error fastinter"
      }
    }
  }

  /// Answers the checks at `/ID/ADDRESS/POSITION`, and takes part in the sweep.
  @Lines private func roleRules(of database: DatabaseProxy, number: Int) -> [String] {
    let id = database.id
    let committed = database.committedVariable
    let unit = Roles.epochUnit
    "acl \(id) path_beg \(Self.sweepPath) /\(id)/"
    "http-request set-var(txn.roles) int(0) if \(id)"
    for peer in database.peers {
      "http-request set-var(txn.roles,iflt) var(\(database.variable(of: peer))) if \(id)"
    }
    "http-request set-var(txn.roles) var(\(committed)) "
      + "if \(id) { var(txn.roles),div(\(unit)),mul(\(unit)),sub(\(committed)) le 0 }"
    "http-request set-var(\(database.effectiveVariable)) var(txn.roles) if \(id)"
    for (position, server) in database.servers {
      let first = (number * Roles.positions + position) * DatabaseProxy.Address.allCases.count
      for (offset, address) in DatabaseProxy.Address.allCases.enumerated() {
        computeAnswer(database, address, position, server)
        let answered = database.answerVariable(address, position)
        let isAsked = "\(id) { path_end /\(address)/\(position) }"
        "http-request set-var(\(answered)) var(txn.answer) if \(isAsked)"
        for status in [200, 404] {
          "http-request return status \(status) if \(isAsked) { var(txn.answer) -m int \(status) }"
        }
        "http-request set-var(txn.outdated) str(\(first + offset)/\(database.roleBackend(address))/\(position)) "
          + "if sweep !found { var(txn.answer),sub(\(answered)),bool -m bool } "
          + "{ var(\(Self.cursorVariable),0),add(0) lt \(first + offset) }"
      }
    }
  }

  /// Sets `txn.answer` to the status that a server's check gets. The primary's answer also holds at the replica address, whose
  /// rules come second.
  @Lines private func computeAnswer(
    _ database: DatabaseProxy, _ address: DatabaseProxy.Address, _ position: Int, _ server: Balancing.Server
  ) -> [String] {
    let hasRole =
      address == .primary ? isPrimary(position, of: database) : isSecondary(position, of: database)
    if address == .primary { "http-request set-var(txn.answer) int(503) if \(database.id)" }
    "http-request set-var(txn.answer) int(200) if \(database.id) \(hasRole)"
    if let isSuspect = isSilent(server, sinceMilliseconds: Self.suspectMilliseconds) {
      "http-request set-var(txn.answer) int(404) if \(database.id) { var(txn.answer) -m int 200 } \(isSuspect)"
    }
  }
}
