import APIDocuments
import Cluster

extension ViewReader {
  /// The images of a service that nodes should hold, and do not. A node that cannot tell has another problem.
  func missingImages(of name: ServiceName, _ service: ServiceState) -> [MissingImage] {
    let current = service.specification.template.imageKey
    let keys = service.revisions.map(\.template.imageKey)
    return state.nodes.values.flatMap { node -> [MissingImage] in
      guard node.takesTasks, let report = freshReport(of: node.name), !report.lacksEngine else { return [] }
      // The usual case, which needs no search among the tasks.
      guard !keys.allSatisfy(report.holds(image:)) else { return [] }
      return state.images(of: name, service, on: node).compactMap { image, urgency in
        let key = image.key
        guard urgency >= .standby || urgency == .former && key != current else { return nil }
        let result = report.images.first { $0.image == key }
        // A node that has not begun to reconcile sends an empty report, which tells nothing of its images.
        guard result.map({ !$0.isThere }) ?? (report.pullingImages != nil) else { return nil }
        return MissingImage(
          node: node.name, image: key, isFormer: urgency == .former,
          failure: result?.failure.map { disclose($0, ofStack: name.stack) })
      }
    }
  }

  /// One problem for each node and image. An image that a node is still getting counts only once the service
  /// has settled.
  var imageAdvice: [Problem] {
    var seen: Set<[String]> = []
    return state.services.flatMap { name, service in
      missingImages(of: name, service).compactMap { missing -> Problem? in
        guard missing.failure != nil || isConverged(name, service, tasks: state.tasks(of: name)),
          seen.insert([missing.node, missing.image]).inserted
        else { return nil }
        return Problem(
          .imageMissing, FailureText(missing.message(for: name.description)), subject: name.description,
          node: missing.node)
      }
    }
  }
}
