// `Duration` and `Instant` are part of Raft's API.
@_exported public import Timing
