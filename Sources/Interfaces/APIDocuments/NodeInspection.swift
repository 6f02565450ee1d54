/// `GET /v1/inspection`: what one node measures for `tercet doctor`. Property names are the JSON keys.
public struct NodeInspection: Hashable, Codable, Sendable {
  public var node: String
  public var version: String
  /// A value that changes with each boot of the machine.
  public var boot: String
  /// The wall clock when the answer was made, in milliseconds since 1970.
  public var clockMilliseconds: Int64 = 0
  public var certificateExpiresMilliseconds: Int64?
  public var postgresCertificateExpiresMilliseconds: Int64?
  public var authorityExpiresMilliseconds: Int64?
  /// The lifetime of a renewed certificate; missing if certificates are not renewed.
  public var renewalSeconds: Int?
  /// The settings that the cluster or the node's file sets. Missing before version 0.5.0.
  public var settings: [NodeSetting]?
  /// The programs' versions; missing unless the request has `programs=1`.
  public var programs: [ProgramVersion]?
  /// The programs that run replaced files, apart from Postgres. Missing like `programs`.
  public var restartsDue: [DueRestart]?
  /// The programs that the node's duties may need, apart from the servers. Missing like `programs`.
  public var helpers: [Helper]?
  /// The helpers that the cluster uses now. Missing like `programs`.
  public var needs: [ProgramNeed]?
  /// Why the node could not mount a shared volume, as `CAUSE; REMEDY`. Missing if it could, and like `programs`.
  public var mountObstacle: String?
  /// The following are empty unless the request has `probe=1`.
  public var disks: [NodeMonitoring.Disk] = []
  public var syncs: [Sync] = []
  public var links: [Link] = []
  /// The machine's unattended upgrades; also missing if the machine makes none.
  public var unattendedUpgrades: UnattendedUpgrades?

  public struct Helper: Hashable, Codable, Sendable {
    /// The program's name, such as `restic`.
    public var name: String
    public var isInstalled: Bool
    /// The version; missing if it is unknown, or not checked.
    public var version: String?

    package init(_ program: HostProgram, isInstalled: Bool, version: String? = nil) {
      name = program.rawValue
      self.isInstalled = isInstalled
      self.version = version
    }
  }

  public struct Sync: Hashable, Codable, Sendable {
    public var directory: String
    /// The median of a few small writes, each followed by `fdatasync`; missing if they failed.
    public var milliseconds: Double?
    public var error: String?

    package init(directory: String) { self.directory = directory }
  }

  /// The path to another node.
  public struct Link: Hashable, Codable, Sendable {
    public var node: String
    public var address: String
    /// TCP ports that should be open.
    public var openPorts: [Int] = []
    public var closedPorts: [Int] = []
    /// The size of packets that has to pass unfragmented.
    public var neededMTU: Int
    /// The largest size up to that which does; missing if no ping is answered.
    public var mtu: Int?

    package init(node: String, address: String, neededMTU: Int) {
      self.node = node
      self.address = address
      self.neededMTU = neededMTU
    }
  }

  package init(node: String, version: String, boot: String) {
    self.node = node
    self.version = version
    self.boot = boot
  }
}
