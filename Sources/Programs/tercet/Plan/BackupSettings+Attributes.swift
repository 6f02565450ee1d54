import Cluster

extension BackupSettings {
  var attributes: [Attribute] {
    let plain = [
      ("repository", repository), ("endpoint", endpoint), ("region", region),
      ("path_style", usesPathStyle ? "true" : ""),
      ("ca_file", authorityFile), ("access_key_secret", accessKeySecret ?? ""),
      ("secret_key_secret", secretKeySecret ?? ""), ("passphrase_secret", passphraseSecret ?? ""),
      ("schedule", schedule.description), ("drill", drill?.description ?? "never"),
      ("full_every", "\(fullEveryDays)d"),
      ("retention", "\(retention)\(isRetentionInDays ? "d" : "")"),
      ("queue_limit", "\(queueLimitBytes >> 20)mb"),
      ("processes", "\(processes)"),
    ]
    let hidden = [("access_key", accessKey), ("secret_key", secretKey), ("passphrase", passphrase)]
    let all =
      plain.map { Attribute("backup." + $0, $1) }
      + hidden.map { Attribute("backup." + $0, $1, isSecret: true) }
    return all.filter { !$0.value.isEmpty }
  }
}
