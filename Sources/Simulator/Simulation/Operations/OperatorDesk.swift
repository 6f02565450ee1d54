import Cluster
import Manager
import Timing

/// The simulated operator's stack files and running commands.
struct OperatorDesk: Sendable {
  /// A command that submits several intents, each after the answer to the one before.
  struct Command: Sendable {
    let machine: Int
    let givesUpAt: Instant
    var awaited: UInt64
    var intents: ArraySlice<Intent>
  }

  /// The stacks as they were last edited, which the log may not have yet.
  var files: [String: Stack] = [:]
  var commands: [Command] = []
  /// Whether the operator has asked to hold the example stack.
  var hasHeld = false
  /// Whether the operator has begun a recovery, and has not asked to confirm it.
  var isRehearsing = false
  /// The lost cluster's data that a machine still has.
  var soleCopies: SoleCopies?
  var passwordChanges = 0
}

// MARK: Stack files

extension State {
  /// Deploys a stack again, with one change.
  func deployment(ofStack name: String, _ change: (inout Stack) -> Void) -> Intent {
    var stack = deployedStack(name)
    change(&stack)
    return .deploy(stack)
  }

  fileprivate func deployedStack(_ name: String) -> Stack {
    let restored = databases.keys.map { DatabaseOperation.restoredName(of: $0) }
    var stack = Stack(
      name: name, services: services.declared(inStack: name),
      databases: databases.filter { $0.1.stack == name && !restored.contains($0.0) }.map(\.1.specification))
    let own = secrets.values.filter { $0.stack == name && certificates.providing($0.id) == nil }
      .compactMap { secret in secret.current.map { SecretDefinition(secret.id, version: $0, content: nil) } }
    stack.secrets = own.isEmpty ? nil : own
    stack.ingress = ingresses[name]?.specification
    stack.purger = purgers[name]
    stack.certificates = certificates.specifications(ofStack: name)
    stack.volumes = volumes.specifications(ofStack: name)
    stack.sharedVolumes = sharedVolumes(ofStack: name)
    return stack
  }
}

extension ClusterSimulation {
  /// A new release does not undo the settings that earlier steps have deployed.
  func keepingChoices(in stack: Stack) -> Stack {
    guard let file = desk.files[stack.name] else { return stack }
    var stack = stack
    stack.volumes = file.volumes
    stack.sharedVolumes = file.sharedVolumes
    stack.scaleSharedStore()
    for chosen in file.databases {
      stack.update(database: chosen.name) {
        $0.zones = chosen.zones
        $0.backup = chosen.backup
        $0.vacuumSchedule = chosen.vacuumSchedule
      }
    }
    return stack
  }

  mutating func redeploy(_ name: String, via index: Int, _ change: (inout Stack) -> Void) -> [UInt64] {
    // A manager that has just started may show a stack without its later parts.
    guard let state = newestState, state.stacks.contains(name),
      state.appliedIndex >= invariants.appliedAnywhere
    else { return [] }
    var stack = keepingChoices(in: state.deployedStack(name))
    change(&stack)
    // An edit that is refused is taken back, and `stack deploy` spells out its whole file.
    if name != VolumeLayout.stackName, state.allows(.deploy(stack)) { desk.files[name] = stack }
    return [submit(.deploy(stack), to: index)]
  }
}

// MARK: Commands

extension ClusterSimulation {
  mutating func submit(_ first: Intent, then others: [Intent], to index: Int) -> UInt64 {
    let token = submit(first, to: index)
    follow(token, with: others, at: index)
    return token
  }

  mutating func follow(_ token: UInt64, with intents: [Intent], at index: Int) {
    desk.commands.append(
      .init(machine: index, givesUpAt: now + .seconds(20), awaited: token, intents: intents[...]))
  }

  /// A command waits while its next intent would be refused, and ends with a failed request.
  mutating func continueCommands() {
    let commands = desk.commands
    desk.commands = []
    for var command in commands where now < command.givesUpAt {
      guard let next = command.intents.first else { continue }
      if case .applied(let applied)? = answer(to: command.awaited), !applied.outcome.isRefused,
        newestState?.allows(next) == true
      {
        command.awaited = submit(command.intents.removeFirst(), to: command.machine)
      }
      desk.commands.append(command)
    }
  }
}

extension State {
  fileprivate func allows(_ intent: Intent) -> Bool {
    var state = self
    let proposal = Proposal(request: nil, origin: "operator/check", wallClockMilliseconds: 0, intent: intent)
    return !state.apply(proposal, at: appliedIndex + 1).outcome.isRefused
  }
}
