import ArgumentParser
import Cluster
import StackFile

/// The keys of `backup:` that say how to reach an S3 repository.
struct BucketOptions: ParsableArguments {
  @Option(help: ArgumentHelp("The S3 server.", valueName: "host[:port]"))
  var endpoint: String?

  @Option(help: "The S3 region; that of an AWS endpoint, or us-east-1, if left out.")
  var region: String?

  @Flag(help: "Put the bucket in the path instead of the host name.")
  var pathStyle = false

  @Option(help: ArgumentHelp("The S3 server's certificate authority, on the nodes.", valueName: "file"))
  var caFile: String?

  var isEmpty: Bool { endpoint == nil && region == nil && caFile == nil && !pathStyle }

  /// With the keys and the passphrase from the environment, and a daily schedule.
  ///
  /// - Parameter command: such as `db copy`, for the hint at its help.
  /// - Throws: `CommandFailure`.
  func settings(of repository: String, isForDatabase: Bool, command: String, environment: [String: String])
    throws -> BackupSettings
  {
    var location = BackupSettings.Location(repository: repository)
    location.endpoint = endpoint
    location.region = region
    location.authorityFile = caFile
    if pathStyle { location.usesPathStyle = true }
    let hint = "see `tercet \(command) --help`"
    var settings: BackupSettings
    do {
      settings = try BackupSettings(location, schedule: Schedule("@daily"), isForDatabase: isForDatabase)
    } catch let mistake as BackupSettings.Mistake {
      // Only `db copy` names the repository with an option of that name.
      let option =
        mistake.key == "repository" && !isForDatabase ? "" : "--\(mistake.key.replacing("_", with: "-")): "
      throw CommandFailure(
        .error, "nothing was changed: \(option)\(mistake.message); \(mistake.remedy ?? hint)")
    }
    settings.accessKey = environment["TERCET_REPOSITORY_ACCESS_KEY"] ?? ""
    settings.secretKey = environment["TERCET_REPOSITORY_SECRET_KEY"] ?? ""
    settings.passphrase = environment["TERCET_REPOSITORY_PASSPHRASE"] ?? ""
    if let reason = settings.diagnostic {
      throw CommandFailure(.error, "nothing was changed: \(reason); \(hint)")
    }
    return settings
  }
}
