import Cluster

extension RandomValues {
  mutating func imagePin() -> ImagePin {
    var pin = ImagePin(ids: settings(), isPushed: bool())
    pin.digest = optional { $0.text() }
    return pin
  }

  mutating func stackImages() -> StackImages {
    StackImages(
      logins: list { RegistryLogin(registry: $0.text(), username: $0.text(), secret: $0.text()) },
      adoptions: list {
        PinAdoption(
          service: $0.text(), image: $0.text(), replacing: $0.optional { $0.imagePin() }, pin: $0.imagePin())
      })
  }

  mutating func labelChange() -> LabelChange { LabelChange(node: text(), set: settings(), remove: texts()) }

  mutating func serviceOperation() -> Intent {
    switch below(6) {
    case 3: .oneOff(.run(serviceName(), node: text()))
    case 4: .oneOff(.attach(node: text(), networks: texts()))
    case 5: .oneOff(.end(list { $0.taskID() }))
    case 0: .rollBack(serviceName())
    case 1: .restart(serviceName())
    default: .label(labelChange())
    }
  }
}
