import Clockwork
import Messages

/// A finished attempt that shows whether its node can reach a host. This is the input of `OutlierDetector`.
///
/// Each node has a gate, a per-host rate limiter that also detects outages. The gate excuses a failure (does not count
/// it against the task's attempts) when it suspects an outage of the host.
struct RequestAttempt: Sendable {
  let node: NodeID
  /// Nil for a flow (a task with several requests) that computes its first URL at run time.
  let host: HostAddress?
  /// A DNS, connect or TLS failure, or a hang (see `isHang`). Nil if the host responded, with any status.
  let failure: AttemptError?
  /// Whether the request was sent, and then timed out or lost its connection without a response.
  let isHang: Bool
  let isRetry: Bool
  /// Whether a gate has reported that it is holding back the host's tasks because of an outage.
  let isHostDown: Bool
  let dispatchedAt: Instant
  let beganAt: Instant
  let endedAt: Instant

  var isExcused: Bool { failure?.isExcused == true }
  /// Whether the attempt failed before it sent any request, counting earlier redirect hops and flow steps.
  var isUnsent: Bool { failure?.mayHaveActed == false }

  /// Returns nil if the attempt says nothing about reachability, or if there is no other node to compare with.
  init?(_ result: AttemptResult, of shard: ShardID, _ ledger: borrowing Ledger) {
    guard ledger.nodes.ids.count > 1 else { return nil }
    let batch = ledger.shards[shard].batch
    let task = ledger.batches[batch].tasks[result.index]
    var isFlow: Bool { ledger.nodes[ledger.batches[batch].type(of: task.lane)].isFlow }
    host = ledger.batches[batch].lanes[task.lane.offset].host
    guard host != nil || isFlow else { return nil }
    switch result.outcome {
    case .ok: failure = nil
    case .error(let error) where error.isResponse: failure = nil
    case .error(let error) where error.isConnectFailure: failure = error
    // A flow may time out after many responses.
    case .error(let error) where error.isHang && !isFlow: failure = error
    case .error, .cancelled, .notBegun, .lostTask: return nil
    }
    isHang = failure?.isHang == true
    // `hostProblem` is the reason that a node last reported for holding back the host's tasks.
    isHostDown = isHang && host.flatMap { ledger.keys.id(of: $0.key) }.map { ledger.keys[$0].hostProblem } == .hostDown
    // A gate excuses the first failure of any URL. Treating that as an outage would give a hanging URL a free attempt
    // on the next node too, so ignore this hang and wait for the outcome of the retry.
    // `!task.hasFailed` means that this is the task's first failure.
    if isHang, failure?.isExcused == true, task.isRepeatable, !task.hasFailed, !isHostDown { return nil }
    let sentAt = ledger.shards[shard].timeOrigin
    let now = ledger.now
    func instant(_ milliseconds: Double) -> Instant {
      min(now, Instant(nanoseconds: sentAt.nanoseconds + Int64(min(max(0, milliseconds), 1e12) * 1e6)))
    }
    // A node reports the time of a DNS lookup as a wait before the attempt.
    beganAt = instant(result.startedMilliseconds - (failure?.code == .dns ? result.heldMilliseconds : 0))
    endedAt = instant(result.startedMilliseconds + result.durationMilliseconds)
    node = ledger.shards[shard].node
    isRetry = task.hasFailed
    dispatchedAt = sentAt
  }
}

extension AttemptError {
  /// Whether the error was caused by the server's response, which proves that the host is reachable.
  var isResponse: Bool {
    hasBegun && (code == .httpStatus || mayHaveActed && (code == .assertion || code == .tooLarge))
  }

  /// Whether DNS, connecting or TLS failed. A timeout counts if it expired before the request was sent.
  fileprivate var isConnectFailure: Bool {
    hasBegun && !pausesBatch && (code == .dns || code == .connect || code == .tls || code == .timeout && !mayHaveActed)
  }

  /// Whether the request was sent but no response began. A truncated body is not a hang, because the node may have a
  /// partial download that the retry can resume.
  var isHang: Bool { hasBegun && mayHaveActed && !hadResponse && (code == .timeout || code == .lost) }
}
