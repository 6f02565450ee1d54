import APIDocuments
import Manager
import ManagerRuntime
import PostgresServer

extension Drivers {
  func activity(ofDatabase name: String) async throws(GatewayError) -> ServerActivity {
    guard let databases else { throw .unavailable(reason: "this node does not manage databases") }
    do {
      return ServerActivity(sessions: try await databases.sessions(of: name).map(\.document))
    } catch {
      throw .unavailable(reason: "\(error)")
    }
  }

  func interrupt(session id: String, ofDatabase name: String, ending: Bool) async throws(GatewayError)
    -> SessionInterruption
  {
    guard let databases else { throw .unavailable(reason: "this node does not manage databases") }
    let result: PostgresServer.Interruption
    do {
      result = try await databases.interrupt(session: id, of: name, ending: ending)
    } catch {
      throw .unavailable(reason: "\(error)")
    }
    if case .refused(let reason) = result {
      throw .refused(reason: "session \(id) was left alone: \(reason)")
    }
    return SessionInterruption(session: id, done: result == .done)
  }
}

extension ServerSession {
  fileprivate var document: ServerActivity.Session {
    let name: ServerActivity.Session.Kind =
      switch kind {
      case .client: .client
      case .own: .tercet
      case .mount: .mount
      case .background: .background
      }
    var session = ServerActivity.Session(id: id, pid: pid, kind: name, type: type)
    session.user = user
    session.superuser = isSuperuser
    session.database = database
    session.application = application
    session.address = address
    session.state = state
    session.waitEvent = waitEvent
    session.transactionMilliseconds = transactionMilliseconds
    session.stateMilliseconds = stateMilliseconds
    session.lockWaitMilliseconds = lockWaitMilliseconds
    session.blockedBy = blockedBy
    session.query = query
    return session
  }
}
