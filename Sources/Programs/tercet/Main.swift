import Glibc

@main
struct Main {
  // An async `main` runs on the main actor, where every hop costs microseconds: leave it at once.
  static func main() async {
    // A closed pipe is handled at each write, differently for results and diagnostics.
    signal(SIGPIPE, SIG_IGN)
    await Tercet.start()
  }
}
