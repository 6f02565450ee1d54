import Foundation
import Testing

/// The error messages of the scripts in `deploy`. These tests need no lab.
@Suite("Scripts", .timeLimit(.minutes(2)))
struct Scripts {
  @Test(
    "quickstart ends at once and loudly when what is missing cannot be installed",
    arguments: [[], ["--no-build"]])
  func quickstartWithoutInstall(_ options: [String]) async throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: "quickstart-\(UUID().uuidString)")
    defer { try? FileManager.default.removeItem(at: directory) }
    let deploy = directory.appending(path: "deploy")
    try FileManager.default.createDirectory(at: deploy, withIntermediateDirectories: true)
    try FileManager.default.copyItem(
      at: URL(filePath: "\(Lab.repository)/deploy/quickstart"), to: deploy.appending(path: "quickstart"))
    // Neither a build nor a lab may begin: they would say so.
    for (program, text) in [
      ("deploy/install", "echo 'install: no mirror' >&2; exit 1"),
      ("deploy/lab", "echo 'the lab was started'"),
      ("swift", "echo 'swift was started'"),
    ] {
      let path = directory.appending(path: program).path
      try "#!/bin/sh\n\(text)\n".write(toFile: path, atomically: false, encoding: .utf8)
      try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: path)
    }
    let walk = try await Shell.run(
      [deploy.appending(path: "quickstart").path] + options,
      environment: ["PATH": "\(directory.path):/usr/bin:/bin:/usr/sbin"])
    #expect(walk.status == 1)
    #expect(
      walk.errors == "install: no mirror\n"
        + "quickstart: the missing packages could not be installed; the message is above\n")
    #expect(!walk.output.contains("ok:") && !walk.output.contains("was started"), "\(walk.output)")
  }

  @Test(
    "the lab tells what is wrong with a command, and what to type instead",
    arguments: [
      ("cut a a", "nothing goes from zone a to itself; name another, or none for all others"),
      ("heal b b", "nothing goes from zone b to itself"), ("cut", "name a zone: a b c; try: "),
      ("cut d", "there is no zone 'd'; zones are: a b c"), ("cut a d", "there is no zone 'd'"),
      ("cut a --one-way", "--one-way goes to one other zone: name it before that"),
      ("cut a b --both", "'--both' is not known"), ("cut a b --one-way c", "'c' is too much"),
      ("kill", "name a zone: a b c"), ("kill a b", "'b' is too much"), ("start d", "there is no zone 'd'"),
      ("down now", "'now' is too much"), ("up all", "up takes no 'all'"),
      ("cut a", "the lab is not up; try: "), ("heal", "the lab is not up"), ("heal a", "the lab is not up"),
      ("kill a", "the lab is not up"), ("stop a", "the lab is not up"), ("crash a", "the lab is not up"),
      ("start a", "the lab is not up"),
    ])
  func labMistakes(_ command: String, _ message: String) async throws {
    let lab = try await Shell.run(
      ["\(Lab.repository)/deploy/lab"] + command.split(separator: " ").map(String.init),
      environment: ["TERCET_LAB_NAME": "tercet-none", "TERCET_LAB": "/var/tmp/tercet-none"])
    #expect(lab.status == 1)
    #expect(
      lab.errors.hasPrefix("lab: \(message)") && lab.errors.split(separator: "\n").count == 1, "\(lab.errors)"
    )
  }

  @Test("the lab does not start in a directory that another user has made")
  func foreignDirectory() async throws {
    let directory = "/var/tmp/tercet-foreign"
    // Of a run that was killed.
    try? FileManager.default.removeItem(atPath: directory)
    try FileManager.default.createDirectory(
      atPath: directory, withIntermediateDirectories: false, attributes: [.ownerAccountName: "nobody"])
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let environment = [
      "TERCET_LAB_NAME": "tercet-foreign", "TERCET_LAB": directory, "TERCET_LAB_NET": "10.213",
    ]
    let lab = "\(Lab.repository)/deploy/lab"
    let up = try await Shell.run([lab, "up", "--without-managers"], environment: environment)
    #expect(up.status == 1)
    #expect(up.errors.hasPrefix("lab: \(directory) is not root's; "), "\(up.errors)")
    try await Shell.succeed([lab, "down"], environment: environment)
  }

  @Test(
    "what deploy/install brings neither starts nor will at the next boot, and a killed run leaves nothing off"
  )
  func services() async throws {
    // On a machine of its own, in memory, where wrk is missing and comes with a service.
    let script = """
      set -e
      mount -t tmpfs tmpfs /mnt
      for directory in /etc /usr; do
        mkdir -p /mnt$directory/written /mnt$directory/work
        mount -t overlay -o lowerdir=$directory,upperdir=/mnt$directory/written,workdir=/mnt$directory/work overlay $directory
      done
      policy=/usr/sbin/policy-rc.d
      rm -f /usr/bin/wrk $policy
      cat >/mnt/apt-get <<'END'
      #!/bin/sh
      [ $1 = install ] || exit 0
      /usr/sbin/policy-rc.d; echo "may start: $?"
      printf '[Service]\\nExecStart=/bin/true\\n[Install]\\nWantedBy=multi-user.target\\n' >/etc/systemd/system/new.service
      systemctl --quiet enable new.service
      [ -z "$KILLED" ] || kill -KILL $PPID
      END
      chmod 755 /mnt/apt-get
      export PATH=/mnt:$PATH
      state() { systemctl is-enabled new.service || true; if [ -e $policy ]; then echo "all off"; fi; }
      deploy/install lab; state
      KILLED=yes deploy/install lab || state
      deploy/install build; state
      """
    let install = try await Shell.succeed(
      ["/usr/bin/unshare", "--mount", "/bin/bash", "-c", "cd \(Lab.repository)\n\(script)"])
    let states = install.lines.filter { !$0.hasPrefix("installing") && !$0.hasPrefix("off, ") }
    #expect(
      states == ["may start: 101", "disabled", "may start: 101", "enabled", "all off", "enabled"],
      "\(install.output)")
  }

  @Test("while the databases' disk is not mounted, the systemd unit lets nothing be written beneath it")
  func missingDisk() async throws {
    let unit = try String(contentsOfFile: "\(Lab.repository)/deploy/systemd/tercetd.service", encoding: .utf8)
    let line = try #require(
      unit.replacing("\\\n", with: " ").firstMatch(of: #/ExecStartPre=-/bin/sh -c '(.*)'/#)?.1)
    let script = """
      set -e
      directory=$(mktemp -d)
      trap 'chattr -i $directory/tercet-postgres; rm -r $directory' EXIT
      mount --bind $directory /var/lib
      cd /var/lib
      prepare() { sh -c "$0" || true; }
      made() { if mkdir tercet-postgres/$1; then echo $1; fi; }
      mkdir tercet-postgres
      prepare; made without
      echo "UUID=0 /var/lib/tercet-postgres ext4 nofail 0 2" >$directory/fstab
      mount --bind $directory/fstab /etc/fstab
      prepare; made beneath
      mount -t tmpfs tmpfs tercet-postgres
      prepare; made mounted
      umount tercet-postgres
      """
    let made = try await Shell.succeed(
      ["/usr/bin/unshare", "--mount", "/bin/bash", "-c", script, String(line).replacing("$$", with: "$")])
    #expect(made.lines == ["without", "mounted"], "\(made.errors)")
  }
}
