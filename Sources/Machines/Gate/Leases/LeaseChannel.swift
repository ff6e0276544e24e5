import Clockwork
package import HTTP
package import Messages

/// One `POST /leases` request from the coordinator to a node.
package struct LeasePoll: Sendable {
  package enum Outcome: Sendable {
    case response(LeaseMessage)
    /// `isRefused` is true if the connection was refused.
    case failure(String, isRefused: Bool)
    /// The node has accepted another coordinator process, and rejects this one.
    case replaced(by: ClaimHolder)
  }

  /// Unique among the polls of one coordinator process.
  package let number: Int
  let link: Int
  package let node: String
  package let authority: Authority
  package var message: LeaseMessage
}

/// The coordinator's end of the channel over which one node gets leases.
///
/// The channel uses HTTP long polling. One poll is always pending at the node, which responds with reports (lease
/// requests and status updates). The coordinator sends orders (lease commands) in a second poll, which ends the first.
struct LeaseChannel: Sendable {
  enum Event {
    case reports(ArraySlice<LeaseReport>)
    /// The node does not know the session. Unless it `isOtherProcess`, a late first poll may have ended the session.
    case reset(isOtherProcess: Bool)
    /// Nothing listens at the node's address any more.
    case refused
    /// Polls keep failing. Reported once until one succeeds.
    case failing(String)
  }

  private static let initialBackoff = Duration.milliseconds(50)
  private static let maxBackoff = Duration.seconds(1)
  /// After this many refused connections in a row, the node's process is considered to have exited.
  private static let maxRefusals = 3
  /// After this many failed polls in a row, `Event.failing` is reported.
  private static let failureReportThreshold = 8
  private static let overridesPerPoll = 4
  /// The delay between a response and the next poll while the coordinator evades probes.
  private static let evasivePause = ClaimRequest.probeTimeout + .seconds(1)

  /// The session ID, which is the number of the session's first poll.
  private var session = 0
  /// Numbers the orders and reports, and keeps each order until the node has acknowledged it.
  private var stream = LeaseStream<LeaseOrder>()
  /// The latest timestamp received from the node. Each poll echoes it, which renews the node's leases.
  private var nodeTimestamp = 0
  /// The latest change to each batch's priority and rate limits, oldest first, until the node has confirmed it.
  private var overrides: [BatchOverride] = []
  /// The numbers of the polls in flight.
  private(set) var polls: [Int] = []
  /// When the last response in a known session arrived. `evasivePause` is counted from this time.
  private var lastResponse: Instant?
  private var consecutiveFailures = 0
  private var consecutiveRefusals = 0
  private var nextPollAt: Instant?
  /// How many first polls may still reach the node.
  private var lostFirstPolls = 0
  /// When TCP has given up on all of them.
  private var firstPollsExpireAt = Instant.zero

  /// Begins a new session, and forgets the orders and polls of the previous one.
  mutating func open() {
    stream = LeaseStream()
    nodeTimestamp = 0
    polls = []
    nextPollAt = nil
  }

  mutating func forgetFailures() {
    consecutiveFailures = 0
    consecutiveRefusals = 0
  }

  mutating func send(_ order: LeaseOrder) { stream.append(order) }

  mutating func send(_ override: BatchOverride) {
    overrides.removeAll { $0.batch == override.batch }
    overrides.append(override)
  }

  /// Returns when to call `startPoll`, or nil if a poll is already scheduled.
  mutating func schedulePoll(evadingProbes: Bool, at now: Instant) -> Instant? {
    guard nextPollAt == nil else { return nil }
    var due = now
    if consecutiveFailures > 0 {
      due += min(Self.maxBackoff, Self.initialBackoff * (1 << min(consecutiveFailures - 1, 8)))
    }
    if let lastResponse, evadingProbes { due = max(due, lastResponse + Self.evasivePause) }
    nextPollAt = due
    return due
  }

  /// Returns the pending orders and overrides as the message of a new poll, or nil if no poll is due.
  mutating func startPoll(_ number: Int, at now: Instant) -> LeaseMessage? {
    guard let due = nextPollAt, due <= now else { return nil }
    nextPollAt = nil
    let hasDataToSend = stream.hasUnsentItems || !overrides.isEmpty || consecutiveFailures > 0
    // One poll stays pending at the node. A second one is allowed only to deliver data, or to retry after a failure.
    guard polls.count < (hasDataToSend && nodeTimestamp > 0 ? 2 : 1) else { return nil }
    // A node starts a session from scratch at any poll without a timestamp, however late. So no two share an ID.
    if nodeTimestamp == 0 {
      session = number
      lostFirstPolls += 1
      firstPollsExpireAt = now + .seconds(15 * 60)
    }
    polls.append(number)
    var message = LeaseMessage(session: session)
    message.received = stream.received
    message.offset = stream.offset
    message.nodeTimestamp = nodeTimestamp
    message.orders = stream.nextItems()
    message.overrides = Array(overrides.prefix(Self.overridesPerPoll))
    return message
  }

  /// Records the outcome of one of `polls`.
  mutating func end(_ poll: LeasePoll, _ outcome: LeasePoll.Outcome, evadingProbes: Bool, at now: Instant) -> Event? {
    polls.removeAll { $0 == poll.number }
    let isFirst = poll.message.nodeTimestamp == 0
    switch outcome {
    case .failure(let cause, let isRefused):
      if isFirst, isRefused { lostFirstPolls -= 1 }
      return fail(cause, isRefused: isRefused)
    case .replaced: return fail("it has accepted another coordinator process", isRefused: false)
    case .response(let response):
      if isFirst { lostFirstPolls -= 1 }
      // A node applies overrides even if it does not know the session. Those that have changed since are kept.
      overrides.removeAll(where: poll.message.overrides.contains)
      guard response.session == session else {
        consecutiveFailures += 1
        return .reset(isOtherProcess: lostFirstPolls == 0)
      }
      forgetFailures()
      nodeTimestamp = max(nodeTimestamp, response.nodeTimestamp)
      lastResponse = now
      if now >= firstPollsExpireAt { lostFirstPolls = 0 }
      // A poll that was scheduled before this response would follow it too soon.
      if evadingProbes { nextPollAt = nil }
      return .reports(stream.accept(response.reports, from: response.offset, acknowledging: response.received))
    }
  }

  /// Counts a failed poll, and returns an event if the failures persist.
  private mutating func fail(_ cause: String, isRefused: Bool) -> Event? {
    consecutiveFailures += 1
    consecutiveRefusals = isRefused ? consecutiveRefusals + 1 : 0
    if consecutiveRefusals >= Self.maxRefusals { return .refused }
    return consecutiveFailures == Self.failureReportThreshold ? .failing(cause) : nil
  }
}
