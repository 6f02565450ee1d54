public import WireFormat

/// Less common settings of a mount. Each applies to one kind of mount.
public struct MountOptions: Hashable, Codable, Sendable {
  /// The volume plugin; nil is Docker's `local` driver.
  public var driver: String?
  /// Given to a volume when it is created. Sorted by name.
  public var labels: [Setting] = []
  /// `nocopy`: an empty volume is not filled from the image.
  public var skipsCopy: Bool
  /// A bind mount's propagation, such as `rslave`; nil is Docker's default, `rprivate`.
  public var propagation: String?
  /// The size of a tmpfs; 0 is the kernel's default.
  public var sizeBytes: Int64 = 0
  /// The permissions of a tmpfs; 0 is Docker's default, 1777.
  public var permissions = 0
}

extension MountOptions {
  public init() { skipsCopy = false }
}

extension MountOptions: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &driver)
    coder.field(2, sorted: &labels)
    coder.field(3, &skipsCopy)
    coder.field(4, &propagation)
    coder.field(5, &sizeBytes)
    coder.field(6, &permissions)
  }
}
