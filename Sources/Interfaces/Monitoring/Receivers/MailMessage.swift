import APIDocuments
package import Cluster
import Foundation
package import ServerSupport

/// An alert as a mail (RFC 5322). Only the subject and the body hold text that has not been validated.
package enum MailMessage {
  private static let subjectLength = 160

  /// - Parameter now: milliseconds since 1970.
  package static func text(
    of notice: AlertLedger.Notice, cluster: String, manager: String, _ mail: MailSettings, at now: Int64
  ) -> String {
    let alert = notice.alert
    // A repeated mail has the same ID, and mail programs show the resolution below its alert.
    func id(_ status: String) -> String {
      "<\(alert.id.filter { $0.isASCII && $0.isHexDigit }).\(status)\(mail.sender.drop { $0 != "@" })>"
    }
    var lines = [
      notice.text, "", "Cluster:  \(cluster)", "Manager:  \(manager)", "Kind:     \(alert.kind)",
      "Started:  \(timestamp(alert.startedMilliseconds))",
    ]
    if let severity = alert.severity { lines.insert("Severity: \(severity.rawValue)", at: 2) }
    var headers = [
      "Date: \(date(now))", "From: Tercet <\(mail.sender)>",
      "To: \(mail.recipients.joined(separator: ",\r\n "))",
      "Subject: \(subject("[\(cluster)] \(notice.text)"))", "Message-ID: \(id(notice.status))",
      "Auto-Submitted: auto-generated", "MIME-Version: 1.0", "Content-Type: text/plain; charset=utf-8",
    ]
    if notice.isResolution, let end = alert.resolvedMilliseconds {
      lines.append("Resolved: \(timestamp(end))")
      headers += ["In-Reply-To: \(id("firing"))", "References: \(id("firing"))"]
    }
    if let step = notice.nextStep { lines += ["", "Next: \(step)"] }
    lines = lines.map(\.escapingControls)
    var body = lines.joined(separator: "\r\n")
    if !lines.allSatisfy({ isPrintableASCII($0) && $0.utf8.count < 998 }) {
      headers.append("Content-Transfer-Encoding: base64")
      body = Data(body.utf8).base64EncodedString(options: [
        .lineLength76Characters, .endLineWithCarriageReturn, .endLineWithLineFeed,
      ])
    }
    return (headers + ["", body, ""]).joined(separator: "\r\n")
  }

  /// Text that is not plain, or that looks like an encoded word, becomes encoded words (RFC 2047).
  private static func subject(_ whole: String) -> String {
    let scalars = whole.escapingControls.unicodeScalars
    let text = String(scalars.prefix(subjectLength)) + (scalars.count > subjectLength ? "..." : "")
    if isPrintableASCII(text), !text.contains("=?") { return text }
    var words = [Data()]
    for scalar in text.unicodeScalars {
      // 39 bytes fill a line of 76 characters.
      if words[words.count - 1].count + scalar.utf8.count > 39 { words.append(Data()) }
      words[words.count - 1].append(contentsOf: scalar.utf8)
    }
    return words.map { "=?utf-8?B?\($0.base64EncodedString())?=" }.joined(separator: "\r\n ")
  }

  private static func isPrintableASCII(_ text: String) -> Bool {
    text.utf8.allSatisfy { $0 >= 32 && $0 < 127 }
  }

  /// The daemon stays in the C locale, whose names are the English ones.
  private static func date(_ milliseconds: Int64) -> String {
    var seconds = time_t(milliseconds / 1_000)
    var parts = tm()
    gmtime_r(&seconds, &parts)
    var text = [UInt8](repeating: 0, count: 64)
    let count = strftime(&text, 64, "%a, %d %b %Y %H:%M:%S +0000", &parts)
    return String(decoding: text.prefix(count), as: UTF8.self)
  }
}
