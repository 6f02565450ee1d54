extension Service {
  /// The service as 0.5.0 and earlier stored it: they took a written `order: stop-first` for the default. It stays so
  /// until its next deploy.
  public var withoutWrittenOrder: Service {
    var service = self
    service.update.isStopFirstWritten = false
    service.rollback.isStopFirstWritten = false
    return service
  }
}

extension Stack {
  /// The stack with every service `withoutWrittenOrder`.
  public var withoutWrittenOrder: Stack {
    var stack = self
    stack.services = services.map(\.withoutWrittenOrder)
    return stack
  }
}
