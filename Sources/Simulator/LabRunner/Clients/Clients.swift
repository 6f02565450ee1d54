import Cluster
import Foundation
import Simulation
import Synchronization

/// The clients of one scenario. The probes here run from its start to its end, whatever its `load` line says: a writer
/// at each database server, a visitor and a cache reader in each data zone, and an editor.
final class Clients: Sendable {
  let layout: LabLayout
  let workload: any Workload
  let observer: Observer
  let crew = Crew()
  let history = Mutex(ClientHistory())
  /// Rows of the load that wait for a zone's writer.
  let waitingRows = Mutex<[Zone: Int]>([:])
  let desired: Mutex<Desired>
  /// By database.
  private let lastRows = Mutex<[String: Int]>([:])

  /// The latest requested state of the web service.
  struct Desired {
    var release: Release
    var changedAt = -Double.infinity
  }

  static let table = "tercet_sim_rows"

  init(layout: LabLayout, workload: any Workload, observer: Observer, release: Release) {
    self.layout = layout
    self.workload = workload
    self.observer = observer
    desired = Mutex(Desired(release: release))
    history.withLock { $0.database = workload.login.name }
  }

  func startProbes() {
    for zone in Zone.data {
      for (place, login) in workload.logins.enumerated() {
        // A copy brings its source's rows, so each database numbers its own apart.
        crew.start { self.write(to: login, at: zone, above: place * 1_000_000_000) }
      }
      crew.start { self.visit(zone) }
      crew.start { self.readCache(of: zone) }
    }
    crew.start { self.edit() }
    for zone in Zone.allCases { crew.start { self.watchRecovery(at: zone) } }
  }

  private func newClient() -> HTTPClient {
    let client = HTTPClient { self.crew.isStopping }
    workload.prepare(client)
    return client
  }

  // MARK: Rows

  /// Each statement inserts one row of its own, and those of the load that have come up since the last.
  /// A server that has acknowledged one is read every five seconds.
  private func write(to login: DatabaseLogin, at zone: Zone, above base: Int) {
    let session = PostgresSession(login, address: layout.address(zone)) { self.crew.isStopping }
    let isOwn = login.name == workload.login.name
    var isPrimary = false
    var nextRead = 0.0
    var pause: Double
    repeat {
      pause = Availability.interval.inSeconds * (isOwn ? 1 : 2)
      if !isPrimary {
        let answer = try? session.query("SELECT pg_is_in_recovery()")
        isPrimary = answer == ["f"]
        nextRead = 0
        if answer == nil { pause *= 2 }
        if isOwn { waitingRows.withLock { $0[zone] = 0 } }
        guard isPrimary else { continue }
      }
      let count = isOwn ? waitingRows.withLock { $0.updateValue(0, forKey: zone) ?? 0 } : 0
      let last = lastRows.withLock { rows in
        rows[login.name, default: base] += count + 1
        return rows[login.name, default: base]
      }
      var write = ClientHistory.Write(
        database: login.name, zone: zone, rows: last - count...last, sent: observer.now)
      do {
        let file = try session.query(
          "INSERT INTO \(Self.table) SELECT generate_series(\(last - count), \(last)) "
            + "RETURNING pg_walfile_name(pg_current_wal_lsn())")
        write.timeline = file.first.flatMap { Int($0.prefix(8), radix: 16) }
        observer.count(.rows, count)
        if isOwn { observer.noteCommit(seconds: observer.now - write.sent) }
      } catch {
        write.error = error.text
        isPrimary = false
      }
      write.answered = observer.now
      history.withLock { $0.writes.append(write) }
      guard isPrimary, write.sent >= nextRead, let rows = try? session.query("SELECT id FROM \(Self.table)")
      else {
        continue
      }
      nextRead = write.sent + 5
      let read = DataChecks.Read(
        store: login.name, reader: zone.rawValue, time: write.sent...observer.now,
        items: IndexSet(rows.compactMap { Int($0) }))
      history.withLock { $0.reads.append(read) }
    } while crew.sleep(pause)
  }

  // MARK: Visits

  private func visit(_ zone: Zone) {
    let client = newClient()
    if layout.hasOutside { client.connect(from: layout.outsideAddress) }
    while crew.sleep(workload.pace.visit) {
      let began = observer.now
      let error = workload.visit(zone, with: client)
      guard !crew.isStopping else { return }
      history.withLock {
        $0.visits.append(.init(zone: zone, began: began, ended: observer.now, error: error))
      }
    }
  }

  /// Notes the manager's status, from which the checks learn when a fault or a request stops explaining failures.
  private func watchRecovery(at zone: Zone) {
    let api = OperatorAPI(layout) { self.crew.isStopping }
    while crew.sleep(1) {
      let asked = observer.now
      guard observer.manager(zone).isRunning, let status = api.status(at: zone), status.isCurrent,
        let serving = api.zones(serving: workload.service, at: zone)
      else { continue }
      observer.nameRuns(in: status)
      let service = status.service(workload.service)
      let seen = ClientHistory.Observation(
        zone: zone, time: asked, isReplicated: status.database(workload.login.name)?.isSettled == true,
        hasConverged: status.services.allSatisfy {
          $0.converged || !$0.name.hasPrefix(workload.service.stack + "/")
        },
        serving: serving)
      history.withLock { history in
        let place = history.observations.lastIndex { $0.time <= asked }.map { $0 + 1 } ?? 0
        history.observations.insert(seen, at: place)
        // A forgotten node stops its old containers only when it comes back.
        guard seen.hasConverged, status.nodes.count == 3, service?.desired != 0 else { return }
        history.rolloutEnds.append(asked)
      }
    }
  }

  // MARK: Pages

  /// Creates a page, has both caches store it, changes it and purges it. No page is used twice, so that a later purge
  /// cannot hide a lost one.
  private func edit() {
    let client = newClient()
    let api = OperatorAPI(layout) { self.crew.isStopping }
    var turn = 0
    while crew.sleep(workload.pace.edit) {
      turn += 1
      let zones = Zone.data.filter { observer.manager($0).hasPower }
      let managers = Zone.allCases.filter { observer.manager($0).isRunning }
      guard !zones.isEmpty, !managers.isEmpty else { continue }
      let zone = zones[turn % zones.count]
      guard let path = workload.createPage(in: zone, with: client) else { continue }
      for cache in zones { _ = workload.readPage(path, in: cache, with: client) }
      guard workload.changePage(path, in: zone, with: client) else { continue }
      let isPurged = api.purge(path, host: workload.host, at: managers[turn % managers.count]).status == 200
      history.withLock { $0.pages.append(.init(path: path, changed: observer.now, isPurged: isPurged)) }
    }
  }

  /// Reads each purged page until the zone's cache serves the new version.
  private func readCache(of zone: Zone) {
    let client = newClient()
    var known = 0
    var queue: [(page: Int, due: Double)] = []
    while crew.sleep(0.1) {
      let pages = history.withLock { Array($0.pages.enumerated().dropFirst(known)) }
      known += pages.count
      queue += pages.filter(\.element.isPurged).map { ($0.offset, $0.element.changed + 0.2) }
      for _ in 0..<10 {
        guard let next = queue.firstIndex(where: { $0.due <= observer.now }) else { break }
        let page = queue.remove(at: next).page
        if !isFresh(page, in: zone, client) { queue.append((page, observer.now + workload.pace.reread)) }
      }
    }
  }

  private func isFresh(_ place: Int, in zone: Zone, _ client: HTTPClient) -> Bool {
    let page = history.withLock { $0.pages[place] }
    let began = observer.now
    // First, because a cache may catch up between the two requests.
    let claimsFresh =
      began - page.changed > ClientChecks.stalenessLimit
      && client.request("GET", "http://\(layout.address(zone)):7480/cache", seconds: 1).status == 200
    guard let isChanged = workload.readPage(page.path, in: zone, with: client) else { return false }
    history.withLock { history in
      if isChanged {
        history.pages[place].freshIn.append(zone)
      } else {
        history.staleReads.append(
          .init(
            zone: zone, path: page.path, began: began, age: began - page.changed, claimsFresh: claimsFresh))
      }
    }
    return isChanged
  }
}
