import Cron
import Timing
public import WireFormat

extension BackupSettings: WireRecord {
  public static let blank = Self(repository: "", schedule: .blank)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &repository)
    coder.field(2, &endpoint)
    coder.field(3, &region)
    coder.field(4, &usesPathStyle)
    coder.field(5, &authorityFile)
    coder.field(6, &accessKey)
    coder.field(7, &secretKey)
    coder.field(8, &passphrase)
    coder.field(9, &accessKeySecret)
    coder.field(10, &secretKeySecret)
    coder.field(11, &passphraseSecret)
    coder.field(12, &schedule)
    coder.field(13, &drill)
    coder.field(14, &fullEveryDays)
    coder.field(15, &retention)
    coder.field(16, &isRetentionInDays)
    coder.field(17, &queueLimitBytes)
    coder.field(18, &processes)
  }
}
