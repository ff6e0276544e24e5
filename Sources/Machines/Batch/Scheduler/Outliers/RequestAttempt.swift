import Clockwork
import Messages

/// An attempt that shows whether its node can reach a host.
struct RequestAttempt: Sendable {
  let node: NodeID
  /// Nil for a flow that computes its first URL.
  let host: HostAddress?
  /// A DNS, connect or TLS failure, or a hang. Nil if the host responded, with any status.
  let failure: AttemptError?
  /// Whether the request was sent, and then timed out or lost its connection without a response.
  let isHang: Bool
  let isRetry: Bool
  /// Whether a gate has reported that it holds the host's tasks for an outage.
  let isHostDown: Bool
  let dispatchedAt: Instant
  let beganAt: Instant
  let endedAt: Instant

  var isExcused: Bool { failure?.isExcused == true }
  /// Whether it failed before any request was sent, including earlier redirect hops and flow steps.
  var isUnsent: Bool { failure?.mayHaveActed == false }

  /// Nil for an attempt that is no evidence, and for a lone node, which has no peer to be compared with.
  init?(_ end: AttemptResult, of shard: ShardID, _ ledger: borrowing Ledger) {
    guard ledger.nodes.ids.count > 1 else { return nil }
    let batch = ledger.shards[shard].batch
    let task = ledger.batches[batch].tasks[end.index]
    var isFlow: Bool { ledger.nodes[ledger.batches[batch].type(of: task.lane)].isFlow }
    host = ledger.batches[batch].lanes[task.lane.offset].host
    guard host != nil || isFlow else { return nil }
    switch end.outcome {
    case .ok: failure = nil
    case .error(let error) where error.isResponse: failure = nil
    case .error(let error) where error.isConnectFailure: failure = error
    // A flow may time out after many responses.
    case .error(let error) where error.isHang && !isFlow: failure = error
    case .error, .cancelled, .notBegun, .lostTask: return nil
    }
    isHang = failure?.isHang == true
    isHostDown = isHang && host.flatMap { ledger.keys.id(of: $0.key) }.map { ledger.keys[$0].health } == .hostDown
    // A gate excuses the first failure of any URL. Taking that for an outage would give a hanging URL a free attempt
    // on the next node too, so the retry decides.
    if isHang, failure?.isExcused == true, task.isRepeatable, !task.hasFailed, !isHostDown { return nil }
    let (origin, now) = (ledger.shards[shard].origin, ledger.now)
    func moment(_ milliseconds: Double) -> Instant {
      min(now, Instant(nanoseconds: origin.nanoseconds + Int64(min(max(0, milliseconds), 1e12) * 1e6)))
    }
    // A node reports the time of a DNS lookup as a wait before the attempt.
    beganAt = moment(end.startedMilliseconds - (failure?.code == .dns ? end.heldMilliseconds : 0))
    endedAt = moment(end.startedMilliseconds + end.durationMilliseconds)
    (node, isRetry, dispatchedAt) = (ledger.shards[shard].node, task.hasFailed, origin)
  }
}

extension AttemptError {
  var isResponse: Bool {
    hasBegun && (code == .httpStatus || mayHaveActed && (code == .assertion || code == .tooLarge))
  }

  /// A timeout without a sent request expired while connecting.
  fileprivate var isConnectFailure: Bool {
    hasBegun && !pausesBatch && (code == .dns || code == .connect || code == .tls || code == .timeout && !mayHaveActed)
  }

  /// A body that breaks off is no hang: its node may have a partial download that the retry can resume.
  var isHang: Bool { hasBegun && mayHaveActed && !hadResponse && (code == .timeout || code == .lost) }
}
