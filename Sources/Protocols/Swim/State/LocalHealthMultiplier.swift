/// The local health multiplier (Lifeguard, section IV.A), which memberlist calls awareness: a cluster member's estimate
/// of its own slowness. A score of 0 is healthy. The probe interval (the time that a pinged member has to respond) is
/// multiplied by `score + 1`, so that a slow member takes longer to suspect others.
///
/// `Swim` lowers the score after a successful probe. It raises the score on signs of local slowness, such as a stall.
struct LocalHealthMultiplier: Sendable, Equatable {
  private(set) var score = 0
  private let maxScore: Int

  init(maxMultiplier: Int) { maxScore = maxMultiplier - 1 }

  mutating func adjust(by delta: Int) { score = min(max(score + delta, 0), maxScore) }

  func scaled(_ interval: Duration) -> Duration { interval * (score + 1) }
}
