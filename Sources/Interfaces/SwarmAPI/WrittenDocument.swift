internal import Cluster
internal import NIOCore

/// The content of an `Edit.document`. It is stored, so its keys stay.
struct WrittenDocument {
  /// The request's body, as `Schema` has read it.
  var specification: JSON?
  var deployment: StackDeployment?
  /// A client's rollback has restored it.
  var isRollback = false

  var text: String {
    let run = deployment.map { JSON(["Stack": $0.stack, "Start": $0.start, "Draw": $0.draw]) }
    let document: JSON = ["Spec": specification, "Deployment": run, "Rollback": isRollback ? true : nil]
    return String(buffer: document.bytes)
  }
}

extension WrittenDocument {
  init?(_ stored: ObjectRecord.Document?) {
    guard let stored, let json = JSON(parsing: ByteBuffer(string: stored.text)) else { return nil }
    self.init(specification: json["Spec"], isRollback: json["Rollback"] == .bool(true))
    if let run = json["Deployment"], let stack = run["Stack"]?.text, let start = run["Start"]?.whole,
      let draw = run["Draw"]?.whole
    {
      deployment = StackDeployment(stack: stack, start: start, draw: draw)
    }
  }
}
