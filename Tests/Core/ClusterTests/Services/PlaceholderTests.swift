import Cluster
import Testing

@Suite("Placeholders")
struct PlaceholderTests {
  private let task = DesiredTask(
    id: TaskID(300), service: ServiceName(stack: "shop", service: "web"), slot: 2, node: "a1", revision: 9,
    attempt: 0)
  private let node = NodeDescription(name: "a1", zone: "a", address: "10.0.0.1")

  @Test(
    "each placeholder stands for what is known of the task and its node",
    arguments: [
      ("{{.Node.Hostname}}", "a1"),
      ("{{.Node.ID}}", "a1"),
      ("{{.Node.Address}}", "10.0.0.1"),
      ("{{.Node.Zone}}", "a"),
      ("{{.Service.Name}}", "shop_web"),
      ("{{.Service.ID}}", "shop_web"),
      ("{{.Task.Slot}}", "2"),
      ("{{.Task.Name}}", "shop_web.2.8c"),
      ("{{.Task.ID}}", "8c"),
      ("{{.Node.Platform.OS}}/{{.Node.Platform.Architecture}}", "linux/x86_64"),
      (#"{{index .Service.Labels "com.docker.stack.namespace"}}"#, "shop"),
      (#"{{index .Service.Labels "absent" | or "x"}}"#, "x"),
      (#"{{join "-" .Service.Name .Task.Slot}}"#, "shop_web-2"),
      (#"{{.Task.Slot | printf "%s-%02s" (slice .Node.ID 0 1)}}"#, "a-02"),
      (#"{{"{{"}}.X{{`}}`}}"#, "{{.X}}"),
      ("a {{- /* note */ -}} b", "ab"),
      (
        #"{{if eq .Task.Slot "1"}}one{{else if ne .Node.Zone "b"}}{{if false}}x{{end}}two{{else}}y{{end}}"#,
        "two"
      ),
      ("{{ .Task.Slot }}", "2"),
      ("{{   .Task.Slot}}", "2"),
      ("http://{{.Node.Address}}:80/{{.Node.Zone}}/", "http://10.0.0.1:80/a/"),
      ("{{.Node.Zone}}{{.Node.Zone}}", "aa"),
      ("ä{{.Node.Zone}}漢", "äa漢"),
    ])
  func known(_ text: String, _ expected: String) {
    #expect(filled(text) == expected)
    #expect(unknown(text) == [])
  }

  @Test(
    "what is no known placeholder stays as it is, and is named",
    arguments: [
      ("{{.Node.Colour}}", ["{{.Node.Colour}}"]),
      ("{{ .node.id }}", ["{{ .node.id }}"]),
      ("{{}}", ["{{}}"]),
      ("{{end}}", ["{{end}}"]),
      ("{{.Service.Labels.absent}}", ["{{.Service.Labels.absent}}"]),
      ("{{upper .Node.ID}}", ["{{upper .Node.ID}}"]),
      ("{{eq .Task.Slot 1}}", ["{{eq .Task.Slot 1}}"]),
      ("{{.A}} {{.B}} {{.A}}", ["{{.A}}", "{{.B}}"]),
    ])
  func unknownNamed(_ text: String, _ expected: [String]) {
    #expect(filled(text) == text)
    #expect(unknown(text) == expected)
  }

  @Test(
    "braces that form no placeholder are text",
    arguments: ["", "{", "{{", "}}", "{.Node.ID}", "{{.Node.ID", "{{.Node.ID}", "}}{{", "{ {.Node.ID} }"])
  func bareBraces(_ text: String) {
    #expect(filled(text) == text)
    #expect(unknown(text) == [])
  }

  @Test("an `if` needs its `end`, and both arms are checked")
  func branches() {
    #expect(unknown("{{if true}}a") == ["{{if true}}"])
    #expect(unknown("{{if true}}a{{else}}{{.X}}{{end}}") == ["{{.X}}"])
  }

  @Test("service labels are available, and a container label keeps other programs' templates")
  func labels() {
    var template = TaskTemplate(image: "i")
    template.hostname = "{{.Service.Labels.tier}}"
    template.labels = [Setting("l", "{{if .Name}}{{.Node.ID}}{{end}}")]
    let labels = [Setting("tier", "front")]
    let filled = template.filled(for: task, on: node, serviceLabels: labels)
    #expect(filled.hostname == "front" && filled.labels["l"] == "{{if .Name}}a1{{end}}")
    #expect(template.unknownPlaceholders(serviceLabels: labels) == [])
  }

  @Test("of braces inside braces the innermost count")
  func nestedBraces() {
    #expect(filled("{{{.Node.ID}}}") == "{a1}")
    #expect(filled("{{ {{.Node.ID}} }}") == "{{ a1 }}")
  }

  @Test("a value that looks like a placeholder is not filled in again")
  func once() {
    var sly = node
    sly.address = "{{.Node.Zone}}"
    var template = TaskTemplate(image: "i")
    template.hostname = "{{.Node.Address}}"
    #expect(template.filled(for: task, on: sly).hostname == "{{.Node.Zone}}")
  }

  @Test("environment, hostname, labels and mounts are filled in; nothing else changes")
  func places() {
    func template(_ text: String) -> TaskTemplate {
      var template = TaskTemplate(image: "{{.Node.ID}}")
      template.command = ["{{.Node.ID}}"]
      template.environment = [Setting("{{.Node.ID}}", text)]
      template.hostname = text
      template.labels = [Setting("l", text)]
      template.mounts = [
        Mount(kind: .bind, source: text, target: text),
        Mount(kind: .volume(driverOptions: [Setting("device", text)]), source: text, target: "/data"),
      ]
      return template
    }
    #expect(template("{{.Node.ID}}").filled(for: task, on: node) == template("a1"))
    #expect(template("{{.X}}").unknownPlaceholders() == ["{{.X}}"])
    #expect(TaskTemplate(image: "i").filled(for: task, on: node) == TaskTemplate(image: "i"))
  }

  private func filled(_ text: String) -> String? {
    var template = TaskTemplate(image: "i")
    template.hostname = text
    return template.filled(for: task, on: node).hostname
  }

  private func unknown(_ text: String) -> [String] {
    var template = TaskTemplate(image: "i")
    template.hostname = text
    return template.unknownPlaceholders()
  }
}

extension TaskTemplate {
  /// The actions that cannot be evaluated, each once.
  fileprivate func unknownPlaceholders(serviceLabels: [Setting] = []) -> [String] {
    var known = Set<String>()
    return checkPlaceholders(serviceLabels: serviceLabels, limit: .max).unknown.filter {
      known.insert($0).inserted
    }
  }
}
