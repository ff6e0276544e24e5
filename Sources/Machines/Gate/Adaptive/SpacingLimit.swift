import Clockwork

/// Recognizes a rate limiter that allows no burst, such as nginx's `limit_req`, and keeps requests far enough apart.
///
/// Such a limiter refuses (with 429 or 503) any request that comes too soon after the previous one. At a rate slightly
/// above its own, it refuses every second request, so throughput does not reveal its rate. This type therefore compares
/// the gaps before accepted and refused requests.
struct SpacingLimit: Sendable {
  private enum State {
    /// No refusal has pointed to such a limiter yet.
    case watching(shortestAcceptedGap: Double)
    /// Requests are kept apart while the search looks for the shortest interval that the host accepts.
    case pacing(IntervalSearch)
    /// The host has no such limiter, or its gaps cannot be measured.
    case ruledOut
  }

  private struct Request {
    let sequence: Int
    let sentAt: Instant
    var isAccepted = false
  }

  /// The range of gaps that this type handles, in seconds. Timers cannot keep shorter gaps, and longer ones look like
  /// an outage.
  private static let gaps = 0.002...2.5
  private static let rememberedRequests = 64

  private var state = State.watching(shortestAcceptedGap: .infinity)
  /// The latest requests that are in flight or were accepted, oldest first.
  private var recent: [Request] = []
  private var lastSentAt = Instant.zero
  /// Counts refusals of requests that overlapped another. A host with a single worker would refuse those too, and needs
  /// a concurrency limit instead of spacing. Nil once the host has accepted overlapping requests, or refused a lone
  /// one.
  private var singleWorkerRefusals: Int? = 0

  var isPacing: Bool { if case .pacing = state { true } else { false } }

  /// Two requests are enough to find out whether the host has a single worker.
  var concurrency: Int { isPacing && singleWorkerRefusals != nil ? 2 : .max }

  /// The earliest time for the next request. Unlike an ordinary rate limit (`Pace`), this never makes up for a late
  /// start.
  var notBefore: Instant {
    if case .pacing(let search) = state { lastSentAt + Duration(secondsClamped: search.interval) } else { .zero }
  }

  mutating func ruleOut() {
    state = .ruledOut
    recent = []
  }

  mutating func didSend(sequence: Int, at now: Instant) {
    if case .ruledOut = state { return }
    if recent.count == Self.rememberedRequests { recent.removeFirst() }
    recent.append(Request(sequence: sequence, sentAt: now))
    lastSentAt = now
  }

  mutating func recordSuccess(_ ticket: AdaptiveLimit.Ticket, at now: Instant) {
    guard let index = recent.lastIndex(where: { $0.sequence == ticket.sequence }) else { return }
    switch state {
    case .ruledOut: return
    case .watching(let shortest):
      let gap = distance(from: ticket, to: recent.lazy.filter(\.isAccepted))
      guard gap >= Self.gaps.lowerBound else { return ruleOut() }
      state = .watching(shortestAcceptedGap: min(shortest, gap))
    case .pacing(var search):
      // The gap is meaningful only if the preceding request was not refused.
      guard index > 0, recent[index - 1].sequence == ticket.sequence - 1 else { break }
      if ticket.localInFlight > 1 { singleWorkerRefusals = nil }
      search.recordSuccess(gap: (ticket.sentAt - recent[index - 1].sentAt).inSeconds, sentAt: ticket.sentAt, at: now)
      guard search.interval >= Self.gaps.lowerBound else { return ruleOut() }
      state = .pacing(search)
    }
    recent[index].isAccepted = true
  }

  /// Returns whether the gap to another request explains the refusal, so that no other bound has to drop.
  mutating func recordRefusal(_ ticket: AdaptiveLimit.Ticket, at now: Instant) -> Bool {
    guard let index = recent.lastIndex(where: { $0.sequence == ticket.sequence }) else { return false }
    recent.remove(at: index)
    let gap = distance(from: ticket, to: recent)
    switch state {
    case .ruledOut: return false
    case .watching(let shortest):
      // Only a gap that is clearly shorter than every accepted one points to such a limiter.
      guard gap < min(0.8 * shortest, Self.gaps.upperBound) else { return false }
      state = .pacing(IntervalSearch(refused: gap, accepted: shortest, at: now))
    case .pacing(var search):
      if !search.hasSucceeded, gap > Self.gaps.upperBound {
        state = .watching(shortestAcceptedGap: .infinity)
        return false
      }
      // A refusal after a gap far longer than the interval has another cause.
      guard !search.hasSucceeded || gap < 3.5 * search.interval else { return false }
      singleWorkerRefusals = ticket.localInFlight > 1 ? singleWorkerRefusals.map { $0 + 1 } : nil
      search.recordRefusal(gap: gap, sentAt: ticket.sentAt, at: now)
      state = .pacing(search)
      // Stop spacing if the host seems to have a single worker, or if longer intervals have not stopped the refusals.
      if singleWorkerRefusals ?? 0 >= 5 || search.hasFailed { ruleOut() }
    }
    return isPacing
  }

  /// The time to the nearest other request, earlier or later, because requests that are sent together arrive in any
  /// order.
  private func distance(from ticket: AdaptiveLimit.Ticket, to others: some Sequence<Request>) -> Double {
    others.reduce(.infinity) { min($0, abs((ticket.sentAt - $1.sentAt).inSeconds)) }
  }
}
