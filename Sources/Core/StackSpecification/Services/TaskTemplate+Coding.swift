import Timing
public import WireFormat

extension TaskTemplate: WireRecord {
  public static let blank = Self(image: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &image)
    coder.field(2, boxed: &entrypoint)
    coder.field(3, boxed: &command)
    coder.field(4, sorted: &environment)
    coder.field(5, &user)
    coder.field(6, &workingDirectory)
    coder.field(7, &hostname)
    coder.field(8, sorted: &labels)
    coder.field(9, &mounts)
    coder.field(10, &networks)
    coder.field(11, &ports)
    coder.field(12, &healthcheck)
    coder.field(13, &stopGracePeriod)
    coder.field(14, &stopSignal)
    coder.field(15, &resources)
    coder.field(16, &runsInit)
    coder.field(17, &isReadOnly)
    coder.field(18, &temporaryFilesystems)
    coder.field(19, &addedCapabilities)
    coder.field(20, &droppedCapabilities)
    coder.field(21, sorted: &sysctls)
    coder.field(22, &ulimits)
    coder.field(23, &extraHosts)
    coder.field(24, &nameServers)
    coder.field(25, &logging)
    coder.field(26, &sharedMemoryBytes)
    coder.field(27, &securityOptions)
    coder.field(30, nonEmpty: &secrets)
    coder.field(40, &imagePin)
    coder.field(46, &options)
  }
}

extension Port.Transport: WireRepresentable {}
extension Port.Mode: WireRepresentable {}

extension Mount: WireRecord {
  public static let blank = Self(kind: .bind, source: "", target: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &kind, required: "a mount's kind")
    coder.field(2, &source)
    coder.field(3, &target)
    coder.field(4, &isReadOnly)
    coder.field(46, &options)
    coder.field(47, &isShared)
  }
}

extension Mount.Kind: WireRecord {
  public static let blank = bind

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a mount's kind") {
      $0.add(1, .bind)
      $0.add(2, at: 1, { .volume(driverOptions: $0.sortedByName()) }) {
        if case .volume(let options) = $0 { options } else { nil }
      }
      $0.add(3, .temporary)
    }
  }
}

extension Port: WireRecord {
  public static let blank = Self(target: 0, published: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &target)
    coder.field(2, &published)
    coder.field(3, &transport)
    coder.field(4, &mode)
    coder.field(5, &address)
  }
}

extension Healthcheck: WireRecord {
  public static let blank = Self(test: [], interval: .zero, timeout: .zero, retries: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &test)
    coder.field(2, &interval)
    coder.field(3, &timeout)
    coder.field(4, &startPeriod)
    coder.field(5, &retries)
  }
}

extension Resources: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &limitNanoCPUs)
    coder.field(2, &limitMemoryBytes)
    coder.field(3, &limitProcesses)
    coder.field(4, &reservedNanoCPUs)
    coder.field(5, &reservedMemoryBytes)
  }
}

extension Ulimit: WireRecord {
  public static let blank = Self(name: "", soft: 0, hard: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &soft)
    coder.field(3, &hard)
  }
}

extension Logging: WireRecord {
  public static let blank = Self(driver: "", options: [])

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &driver)
    coder.field(2, sorted: &options)
  }
}
