import Cluster

extension RandomValues {
  mutating func imagePin() -> ImagePin {
    var pin = ImagePin(ids: settings(), isPushed: bool())
    pin.digest = optional { $0.text() }
    return pin
  }

  mutating func stackImages() -> StackImages {
    var images = StackImages(
      logins: list { RegistryLogin(registry: $0.text(), username: $0.text(), secret: $0.text()) },
      adoptions: list {
        PinAdoption(
          service: $0.text(), image: $0.text(), replacing: $0.optional { $0.imagePin() }, pin: $0.imagePin())
      })
    images.builds = optional { [$0.buildRecord()] }
    return images
  }

  mutating func buildRecord() -> BuildRecord {
    var record = BuildRecord(image: text())
    record.ids = texts()
    record.source = optional { BuildRecord.Source(commit: $0.text(), isClean: $0.bool()) }
    record.context = optional { $0.text() }
    record.dockerfile = optional { $0.text() }
    record.target = optional { $0.text() }
    record.arguments = settings()
    record.inlineDockerfile = optional { $0.text() }
    record.key = optional { $0.text() }
    return record
  }

  mutating func labelChange() -> LabelChange { LabelChange(node: text(), set: settings(), remove: texts()) }

  mutating func serviceOperation() -> Intent {
    switch below(7) {
    case 6: .rollBackStack(text())
    case 3: .oneOff(.run(serviceName(), node: text()))
    case 4: .oneOff(.attach(node: text(), networks: texts()))
    case 5: .oneOff(.end(list { $0.taskID() }))
    case 0: .rollBack(serviceName())
    case 1: .restart(serviceName())
    default: .label(labelChange())
    }
  }
}
