import ArgumentParser
import Glibc
import NodeNetwork
import PostgresServer
import SharedMounts
import StandardStreams

/// tercetd: the daemon. It reads its configuration, wires the parts together, and runs until SIGTERM.
@main
struct Main {
  // The main actor's executor would add tens of microseconds to each hop: everything runs off it.
  static func main() async {
    if CommandLine.arguments.count == 3, CommandLine.arguments[1] == PrimaryGuard.command {
      return PrimaryGuard.run(directory: CommandLine.arguments[2])
    }
    if CommandLine.arguments.count == 3, CommandLine.arguments[1] == IngressGuard.command {
      return await IngressGuard.run(directory: CommandLine.arguments[2])
    }
    Memory.configure()
    if CommandLine.arguments.count == 3, CommandLine.arguments[1] == MountKeeper.command {
      return await MountKeeper.run(directory: CommandLine.arguments[2])
    }
    StandardStream.fillGaps()
    // A closed log pipe must not kill the manager, even before NIO has been set up.
    signal(SIGPIPE, SIG_IGN)
    await Daemon.start()
  }
}
