public import Cluster

/// A failed engine operation. The description gives the cause, the place and the remedy, and never contains a
/// task's environment.
public enum DockerError: QuotingError, Hashable {
  /// No socket at this path.
  case socketMissing(path: String)
  case permissionDenied(path: String)
  /// The engine does not answer, or ended the connection.
  case unavailable(path: String, reason: String)
  case timedOut(what: String, seconds: Int)
  /// The engine's API version is too old.
  case unsupportedVersion(String)
  case imageNotFound(image: String, reason: String)
  case pullFailed(image: String, reason: String)
  /// The image is not on this node, and was not pulled.
  case imageMissing(image: String)
  case foreignPlatform(image: String, platform: String, host: String)
  case copyDiffers(image: String)
  case replacedImageDeleted(image: String)
  case invalidArchive(reason: String)
  case portInUse(what: String, reason: String)
  case noSpace(what: String, reason: String)
  /// The container's name belongs to a container that is not this task's.
  case nameTaken(container: String)
  case swarmSocketMissing
  case secrets(String)
  case startNotRecorded(directory: String, reason: String)
  case staleSwarmSocket(container: String, reason: FailureText)
  /// The node cannot give a container the shared volume of this source.
  case sharedVolume(String, reason: FailureText)
  /// Any other unsuccessful response, with the engine's message.
  case refused(what: String, status: Int, reason: String)
  /// The response does not have the documented format.
  case unexpectedAnswer(what: String, reason: String)

  public var text: FailureText {
    switch self {
    case .socketMissing(let path):
      "Docker's socket \(path) does not exist: start the engine, or correct the path in the configuration"
    case .permissionDenied(let path):
      "no permission to use Docker's socket \(path): run tercetd as root or as a member of the group `docker`"
    case .unavailable(let path, let reason):
      "Docker's engine at \(path) does not answer (\(reason)): see `systemctl status docker`"
    case .timedOut(let what, let seconds):
      "cannot \(what): Docker's engine gave no answer within \(seconds) s; it is overloaded or stuck"
    case .unsupportedVersion(let version):
      "Docker's engine has API version \(version): at least 1.40 (Docker 19.03) is needed"
    case .imageNotFound(let image, let reason):
      "there is no image \(image) (\(quoting: reason)): check its name and tag, and whether this node may pull it"
    case .pullFailed(let image, let reason):
      "cannot pull the image \(image) (\(quoting: reason)): check the login, this node's disk, and that it reaches the registry"
    case .imageMissing(let image):
      "this node lacks the image \(image): see `tercet status`"
    case .foreignPlatform(let image, let platform, let host):
      "the image \(image) is for \(platform), which this node cannot run: build it with `--platform \(host)`"
    case .copyDiffers(let image):
      "the copy of the image \(image) differs from its original"
    case .replacedImageDeleted(let image):
      "this Docker's containerd image store would delete the present \(image), which a rollback may need; "
        + "use a new tag, or upgrade to Docker 28.1"
    case .invalidArchive(let reason):
      "cannot use the image's archive: \(reason); push the image again"
    case .portInUse(let what, let reason):
      "cannot \(what): a port is in use on this node (\(quoting: reason)); end what uses it, or publish another port"
    case .noSpace(let what, let reason):
      "cannot \(what): the disk is full (\(quoting: reason)); make room, for example with `tercet image prune`"
    case .nameTaken(let container):
      "the container's name \(container) belongs to a container that is not this task's: rename or remove that container"
    case .swarmSocketMissing:
      "the task mounts the Docker socket, but this node does not serve the Swarm API: see tercetd's log"
    case .secrets(let reason):
      "cannot provide the task's secrets and configs: \(reason)"
    case .startNotRecorded(let directory, let reason):
      "the task must not start twice, and its start cannot be recorded in \(directory): \(reason)"
    case .staleSwarmSocket(let container, let reason):
      "the container \(container) has a stale Docker socket (\(reason)): stop it, and it will be replaced"
    case .sharedVolume(let source, let reason):
      "cannot use the shared volume \(source): \(reason)"
    case .refused(let what, let status, let reason):
      "cannot \(what): Docker's engine answered \(status): \(quoting: reason)"
    case .unexpectedAnswer(let what, let reason):
      "cannot \(what): Docker's engine answered in an unexpected format (\(quoting: reason))"
    }
  }

  /// Whether the engine itself is down.
  var isAbsence: Bool {
    switch self {
    case .socketMissing, .unavailable: true
    default: false
    }
  }

  /// Whether the image itself is the cause, so that repeating the request is useless.
  package var isAboutImage: Bool {
    switch self {
    case .imageNotFound, .foreignPlatform, .refused(_, 400, _): true
    default: false
    }
  }

  /// Whether another node may succeed with the same task.
  package var isFaultOfNode: Bool {
    switch self {
    case .noSpace, .startNotRecorded, .sharedVolume: return true
    case .refused(_, _, let reason):
      let lowered = reason.lowercased()
      // The runtime also says so when a task mounts something into its own read-only file system.
      let isReadOnly = lowered.contains("read-only file system") && !lowered.contains("oci runtime")
      let signs = [
        "input/output error", "disk quota exceeded", "too many open files", "cannot allocate memory",
      ]
      return isReadOnly || signs.contains { lowered.contains($0) }
    default: return false
    }
  }

  /// Classifies a failure by the engine's message, since the status is not specific enough.
  package static func refusal(what: String, status: Int, reason: String) -> DockerError {
    let lowered = reason.lowercased()
    if lowered.contains("no space left on device") { return .noSpace(what: what, reason: reason) }
    if lowered.contains("port is already allocated") || lowered.contains("address already in use") {
      return .portInUse(what: what, reason: reason)
    }
    return .refused(what: what, status: status, reason: reason)
  }
}
