public import Cluster
import Spelling
internal import Timing

/// Turns services into jobs: those with swarm-cronjob's labels or an event's, and those in the modes
/// `replicated-job` and `global-job`. It runs after all services are read, because a swarm-cronjob service gives the default time zone.
struct JobReader {
  private static let prefix = "swarm.cronjob."
  private static let labels = [
    "enable", "schedule", "skip-running", "replicas", "registry-auth", "query-registry", "scaledown",
  ].map { prefix + $0 }
  private static let ownPrefix = "tercet.job."
  private static let deadlineLabel = ServiceLabel.jobStartDeadline.rawValue
  private static let limitLabel = ServiceLabel.jobTimeLimit.rawValue
  private static let ingressLabel = ServiceLabel.jobAfterIngressMove.rawValue
  private static let outageLabel = ServiceLabel.jobAfterOutage.rawValue

  /// The `TZ` of the stack's swarm-cronjob service.
  private let zoneName: String?

  /// The services with their jobs, without swarm-cronjob itself: beside Tercet it would start every job again.
  ///
  /// - Parameter awaited: the services that others depend on with `service_completed_successfully`.
  static func resolve(_ services: [(field: Field, service: Service)], awaited: Set<String>) -> [Service] {
    let schedulers = services.filter { isScheduler(image: $0.service.template.image) }
    let reader = JobReader(
      zoneName: schedulers.lazy.compactMap { $0.service.template.environment["TZ"] }.first)
    for (field, service) in schedulers {
      let zone = service.template.environment["TZ"].flatMap {
        ["", "UTC", "Etc/UTC"].contains($0) ? nil : $0
      }
      field.keyElement.warning(
        .replacedService,
        "swarm-cronjob is unnecessary and is not deployed: Tercet runs the jobs from their labels",
        remedy: zone.map {
          "its TZ applies to this stack only; in other stacks, start each schedule with `CRON_TZ=\($0)`"
        } ?? "remove the service")
    }
    return services.filter { !isScheduler(image: $0.service.template.image) }.map {
      reader.read($0.field.value, $0.service, isAwaited: awaited.contains($0.field.key))
    }
  }

  /// Checks that a job's events exist in the finished stack.
  static func checkEvents(of field: Field, in stack: Stack) {
    guard let job = stack.services.first(where: { $0.name == field.key })?.job, job.hasEvents else { return }
    var places: [String: Element] = [:]
    _ = field.value.child("deploy")?.child("labels")?.settings(check: { places[$1.name] = $0 })
    if job.runsAfterIngressMove == true, stack.ingress == nil {
      places[ingressLabel]?.error("the stack has no ingress", remedy: "add `x-ingress`")
    }
    let known = stack.observableServices
    for name in job.runsAfterOutageOf ?? [] where !known.contains(name) {
      places[outageLabel]?.error(
        "`\(name)` is not a service of this stack that keeps running",
        remedy: Suggestion.nearest(to: name, among: known).map { "did you mean `\($0)`?" }
          ?? "name a service that is not a job, or the `service` of a database")
    }
  }

  /// Whether a service is the image `swarm-cronjob`, from any registry and with any tag or digest.
  static func isScheduler(image: String) -> Bool {
    image.prefix { $0 != "@" }.split(separator: "/").last?.prefix { $0 != ":" } == "swarm-cronjob"
  }

  private func read(_ element: Element, _ service: Service, isAwaited: Bool) -> Service {
    let deploy = element.child("deploy")
    let runsOnDeploy = deploy?.child("mode")?.text()?.hasSuffix("-job") == true
    var service = service
    if service.template.labels[Self.prefix + "enable"] != nil, service.labels[Self.prefix + "enable"] == nil {
      element.child("labels")?.refuse(
        "swarm-cronjob's labels have no effect on a container", remedy: "move them to `deploy.labels`")
    }
    if service.template.labels.contains(where: { $0.name.hasPrefix(Self.ownPrefix) }) {
      element.child("labels")?.refuse(
        "`tercet.job.` labels have no effect on a container", remedy: "move them to `deploy.labels`")
    }
    UpdateCommandReader.checkPlace(of: service, at: element.child("labels"))
    var labels: [String: (place: Element, value: String)] = [:]
    if service.labels.contains(where: { $0.name.hasPrefix(Self.prefix) || $0.name.hasPrefix("tercet.") }) {
      _ = deploy?.child("labels")?.settings(check: { labels[$1.name] = ($0, $1.value) })
    }
    for (name, label) in labels where name.hasPrefix(Self.prefix) && !Self.labels.contains(name) {
      let message = "`\(name)` is not a label of swarm-cronjob"
      if let near = Suggestion.nearest(to: name, among: Self.labels) {
        label.place.refuse(message, remedy: "did you mean `\(near)`?")
      } else {
        label.place.warning(.withoutEffect, message)
      }
    }
    let enable = labels[Self.prefix + "enable"]
    let isEnabled = enable.flatMap(Self.bool)
    if enable == nil {
      labels[Self.prefix + "schedule"]?.place.refuse(
        "the schedule would have no effect",
        remedy: "add the label `swarm.cronjob.enable=true`, or `=false` to turn the schedule off")
    }
    var job = Job(runsOnDeploy: runsOnDeploy)
    job.runsAfterIngressMove = labels[Self.ingressLabel].flatMap(Self.bool) == true ? true : nil
    job.runsAfterOutageOf = labels[Self.outageLabel].flatMap(Self.services)
    if job.hasEvents, runsOnDeploy || service.mode == .global {
      deploy?.child("mode")?.error("a job that runs after events cannot have this mode", remedy: "remove it")
    }
    // With tasks of its own, a service whose schedule is disabled is an ordinary one.
    let isDisabled = isEnabled == false && service.mode == .replicated(0)
    let isJob = isEnabled == true || runsOnDeploy || job.hasEvents || isDisabled
    service.updateCommands = UpdateCommandReader.read(labels, isJob: isJob) {
      labels[Self.limitLabel].flatMap(Self.duration)
    }
    if service.updateCommands != nil { return service }
    if isAwaited, !isJob, service.mode != .replicated(0) {
      let limit = labels[Self.limitLabel].flatMap(Self.duration) ?? UpdateCommands.defaultTimeLimit
      return runningToCompletion(service, at: element, timeLimit: limit)
    }
    guard isJob else {
      labels[Self.limitLabel]?.place.warning(
        .withoutEffect,
        "the time limit has no effect: the service is not a job", remedy: "remove the label")
      return service
    }
    job.timeLimit = labels[Self.limitLabel].flatMap(Self.duration)
    job.skipsRunning = labels[Self.prefix + "skip-running"].flatMap(Self.bool) ?? false
    for name in ["registry-auth", "query-registry"] { _ = labels[Self.prefix + name].flatMap(Self.bool) }
    if let deadline = labels[Self.deadlineLabel].flatMap(Self.duration) { job.startDeadline = deadline }
    if let enable, isEnabled == true {
      if let label = labels[Self.prefix + "schedule"] {
        job.schedule = schedule(label)
      } else {
        enable.place.error(
          "the job has no schedule", remedy: "add a label such as `swarm.cronjob.schedule=0 4 * * *`")
      }
    }
    if !runsOnDeploy { adaptToSchedule(&service, deploy, replicas: labels[Self.prefix + "replicas"]) }
    // As in Swarm, a job that succeeded is never restarted.
    if service.restart.condition == .any { service.restart.condition = .onFailure }
    if isAwaited, runsOnDeploy, job.schedule == nil { job.isAwaited = true }
    service.job = job
    return service
  }

  /// Makes a one-off job of an ordinary service that others wait for. As under Compose, it is not restarted unless the
  /// file says so, and a health check, which it may have from a server's image, does not stop it.
  private func runningToCompletion(_ service: Service, at element: Element, timeLimit: Duration) -> Service {
    var service = service
    service.job = Job(runsOnDeploy: true)
    service.job?.isAwaited = true
    service.job?.timeLimit = timeLimit
    service.template.healthcheck = Healthcheck(test: ["NONE"])
    guard service.restart.condition == .any else { return service }
    let policy = element.child("deploy")?.child("restart_policy")
    service.restart.condition = service.restart.maximumAttempts > 0 ? .onFailure : .none
    guard service.restart.condition == .none else { return service }
    (policy ?? element.child("restart"))?.warning(
      .adjustedPolicy,
      "the service is not restarted, because others wait for it to complete",
      remedy: policy == nil
        ? "write `\"no\"`, or `on-failure:3` to retry it"
        : "write `condition: none`, or `max_attempts: 3` to retry it")
    return service
  }

  /// Under Swarm, `replicas` and the default restart policy would start a cron job outside its schedule.
  private func adaptToSchedule(
    _ service: inout Service, _ deploy: Element?, replicas: (place: Element, value: String)?
  ) {
    if case .replicated(let count) = service.mode {
      if count > 0 {
        deploy?.child("replicas")?.warning(
          .adjustedPolicy,
          "the job starts on its schedule only or after its events, not when it is deployed",
          remedy: "write `replicas: 0`; the label `swarm.cronjob.replicas` sets the tasks of a run")
      }
      service.mode = .replicated(replicas.flatMap(Self.replicas) ?? 1)
    }
    guard service.restart.condition == .any else { return }
    deploy?.child("restart_policy")?.child("condition")?.warning(
      .adjustedPolicy,
      "a cron job is not restarted when it ends",
      remedy: "write `none`, or `on-failure` to retry failed tasks")
    service.restart.condition = .none
  }

  private func schedule(_ label: (place: Element, value: String)) -> Schedule? {
    let hasOwnZone = ["TZ=", "CRON_TZ="].contains { label.value.drop(while: \.isWhitespace).hasPrefix($0) }
    guard let zoneName, !hasOwnZone else { return label.place.schedule(from: label.value) }
    guard let zone = label.place.reading.timeZone(named: String(zoneName.drop { $0 == ":" })) else {
      let error = ScheduleError.unknownZone(zoneName)
      label.place.error(error.message + " in TZ of the swarm-cronjob service", remedy: error.remedy)
      return nil
    }
    return label.place.schedule(from: label.value, defaultZone: zone)
  }

  /// The spellings of Go's `strconv.ParseBool`.
  private static func bool(_ label: (place: Element, value: String)) -> Bool? {
    if ["1", "t", "T", "true", "TRUE", "True"].contains(label.value) { return true }
    if ["0", "f", "F", "false", "FALSE", "False"].contains(label.value) { return false }
    label.place.error("`\(label.value)` is neither `true` nor `false`")
    return nil
  }

  private static func services(_ label: (place: Element, value: String)) -> [String]? {
    let names = label.value.split { $0 == "," || $0 == " " }.map { String($0) }
    if !names.isEmpty, names.allSatisfy({ isValidName($0) }) { return Set(names).sorted() }
    label.place.error(
      "`\(label.value)` is not a list of services", remedy: "write names of this stack, such as `solr,db`")
    return nil
  }

  private static func replicas(_ label: (place: Element, value: String)) -> Int? {
    if let count = Int(label.value), (1...Service.maximumReplicas).contains(count) { return count }
    label.place.error("`\(label.value)` is not a number of tasks from 1 to \(Service.maximumReplicas)")
    return nil
  }

  private static func duration(_ label: (place: Element, value: String)) -> Duration? {
    if let time = try? GoDuration.duration(label.value), time >= .seconds(1), time <= Service.maximumDuration
    {
      return time
    }
    label.place.error(
      "`\(label.value)` is not a duration from 1s to a year", remedy: "write one such as `2h`")
    return nil
  }
}

extension Service {
  /// Whether the service runs swarm-cronjob, which stack files may contain and which is never deployed.
  public var isSwarmCronjob: Bool { JobReader.isScheduler(image: template.image) }
}

extension Element {
  /// The value of a key that an earlier reader has checked.
  func child(_ key: String) -> Element? {
    guard isMapping, let value = fields()?.first(where: { $0.key == key })?.value else { return nil }
    return value.isNull ? nil : value
  }
}
