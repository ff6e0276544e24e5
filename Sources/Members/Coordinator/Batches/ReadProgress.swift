/// How far a batch's results have been sent to clients without a gap. A client may resume in a later request, but one
/// that skips results, or only waits for the batch's end, has not read the batch.
struct ReadProgress {
  /// A position in one of the two orders of results.
  enum Position {
    /// The results up to this `seq` were written.
    case seq(Int)
    /// The results below this index were written.
    case index(Int)
  }

  /// Whether all results of the ended batch were sent. Only this survives an eviction or a restart.
  var isComplete = false
  private var seq = 0
  private var index = 0

  /// Whether all results before this position were sent.
  func reaches(_ position: Position) -> Bool {
    switch position {
    case .seq(let other): other <= seq
    case .index(let other): other <= index
    }
  }

  mutating func advance(to position: Position) {
    switch position {
    case .seq(let other): seq = max(seq, other)
    case .index(let other): index = max(index, other)
    }
  }
}
