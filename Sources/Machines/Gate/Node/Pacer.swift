import Clockwork
import Messages

/// All rate limits of one key (a host or a custom name) at one pacing point, such as the admission or the start of a
/// request. Each rate is enforced by itself, and together they stay within the highest.
///
/// Debt is the wait that recent starts still impose, and is settled when that wait is over. It passes to the next node
/// that holds the key's lease (the right to use its limit).
struct Pacer: Sendable {
  private let point: PaceMark.Point
  /// Paces the starts of all rates together, at the highest rate.
  private var total = Pace()
  /// The highest rate first.
  private var paces: [(rate: Double, pace: Pace)] = []

  init(_ point: PaceMark.Point) { self.point = point }

  /// A rate that is new to the key begins one interval after the key's last start.
  mutating func track(_ rate: Double) { _ = index(of: rate, default: total) }

  private mutating func index(of rate: Double, default pace: Pace) -> Int {
    let index = paces.firstIndex { $0.rate <= rate } ?? paces.count
    if index == paces.count || paces[index].rate != rate { paces.insert((rate, pace), at: index) }
    return index
  }

  func due(at rate: Double) -> Instant {
    let own = paces.first { $0.rate == rate }?.pace ?? total
    return max(own.due(at: rate), total.due(at: max(rate, paces.first?.rate ?? rate)))
  }

  mutating func charge(_ rate: Double, earliest: Instant, at now: Instant) {
    let index = index(of: rate, default: total)
    paces[index].pace.charge(rate, earliest: earliest, at: now)
    total.charge(paces[0].rate, earliest: earliest, at: now)
  }

  /// The time at which no debt is left.
  var settledAt: Instant { paces.reduce(.zero) { max($0, $1.pace.due(at: $1.rate)) } + GateLimits.settlingTime }

  var hasSeveralRates: Bool { paces.count > 1 }

  /// Drops settled rates that nothing uses, so that they no longer count as the highest.
  mutating func prune(at now: Instant, isInUse: (Double) -> Bool) {
    guard hasSeveralRates else { return }
    paces.removeAll { $0.pace.due(at: $0.rate) + GateLimits.settlingTime <= now && !isInUse($0.rate) }
  }

  /// Appends the age of the last start overall (with a nil rate) and of the last start at each rate, unless the debt is
  /// settled.
  func appendDebt(to debt: inout [PaceMark], at now: Instant) {
    guard let last = total.last, settledAt > now else { return }
    debt.append(PaceMark(point: point, rate: nil, age: max(.zero, now - last)))
    for (rate, pace) in paces {
      if let last = pace.last { debt.append(PaceMark(point: point, rate: rate, age: max(.zero, now - last))) }
    }
  }

  /// Takes over the debt of the lease's previous holder. A debt that names no rate comes from a lost node, which may
  /// have used any of the rates.
  mutating func inheritDebt(_ debt: [PaceMark], at now: Instant) {
    var hasOverallMark = false
    var namesRates = false
    for mark in debt where mark.point == point {
      let moment = now + (.zero - mark.age)
      if let rate = mark.rate {
        let index = index(of: rate, default: Pace())
        paces[index].pace.advance(to: moment)
        namesRates = true
      } else {
        total.advance(to: moment)
        hasOverallMark = true
      }
    }
    guard hasOverallMark, let last = total.last else { return }
    // A rate for which no start is known waits from the last start overall.
    for index in paces.indices where !namesRates || paces[index].pace.last == nil {
      paces[index].pace.advance(to: last)
    }
  }
}
