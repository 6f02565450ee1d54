import Cluster

extension Problem {
  /// Classifies a problem from a manager before 0.2.0, which sends only text. These are the leader's notes during
  /// any reboot or drain; left as `other`, they would count against the leader's own node.
  init(releasedNote text: FailureText) {
    if let match = text.encoded.wholeMatch(of: /node (\S+) in zone \S+ is lost/) {
      self.init(.nodeLost, text, subject: String(match.1), node: String(match.1))
    } else if let match = text.encoded.wholeMatch(of: /cache (\S+) does not answer; its pages may be stale/) {
      self.init(.cacheUnreachable, text, subject: String(match.1))
    } else if let match = text.encoded.wholeMatch(of: /database (\S+): its only server, on \S+, is not up/) {
      self.init(.databaseNotWritable, text, subject: String(match.1))
    } else if let match = text.encoded.wholeMatch(of: /database (\S+) has no secondary: it runs alone/)
      ?? text.encoded.wholeMatch(of: /database (\S+): the copy on \S+ is catching up/)
    {
      self.init(.databaseNotReplicated, text, subject: String(match.1))
    } else {
      self.init(.other, text)
    }
  }
}
