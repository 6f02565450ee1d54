import Timing

/// The delay before the next attempt: it doubles from a second to half a minute, with jitter that keeps the managers
/// from retrying in step.
func retryDelay(afterFailures failures: Int) -> Swift.Duration {
  .milliseconds(RetryPolicy(first: 1, limit: 30).delay(afterFailures: failures) * .random(in: 1_000...1_250))
}
