import Batch
import Clockwork

/// Identifies a task in the simulation by its batch number and index.
struct BatchTask: Hashable {
  let batch: Int
  let index: Int
}

/// All invariant checkers of the batch simulation. Each observes events and collects violations in its `failures`.
struct BatchCheckers {
  var results = ResultChecker()
  var repeats = RepeatChecker()
  var attempts = AttemptChecker()
  var retryAfters = RetryAfterChecker()
  var arrivals = ArrivalChecker()
  var sums = SumChecker()
  var liveness = LivenessChecker()
  var idleness = IdleChecker()
  var quarantine = QuarantineChecker()
  var fairness = FairnessChecker()
  var losses = LossChecker()
  var constraints = ConstraintChecker()
  var takeovers = TakeoverChecker()
  var pools = PoolChecker()
  var pauses = PauseChecker()
  var grace = GraceChecker()
  var growth = GrowthChecker()
  var ejection = EjectionChecker()
  var defects = DefectChecker()
  var suspension = SuspensionChecker()
  var throughput = ThroughputChecker()
  /// One for each seat (one coordinator across its restarts).
  private var readersBySeat: [ReaderChecker] = []
  /// The seat that `readers` refers to.
  var currentSeat = 0

  mutating func setSeatCount(_ seats: Int) { readersBySeat = Array(repeating: ReaderChecker(), count: seats) }

  var readers: ReaderChecker {
    _read { yield readersBySeat[currentSeat] }
    _modify { yield &readersBySeat[currentSeat] }
  }

  /// Whether any checker has found a violation. Evaluated after each event.
  var haveFailed: Bool {
    !(results.failures.isEmpty && repeats.failures.isEmpty && sums.failures.isEmpty && liveness.failures.isEmpty
      && idleness.failures.isEmpty && quarantine.failures.isEmpty && fairness.failures.isEmpty
      && losses.failures.isEmpty && constraints.failures.isEmpty && takeovers.failures.isEmpty && pools.failures.isEmpty
      && pauses.failures.isEmpty && attempts.failures.isEmpty && retryAfters.failures.isEmpty
      && arrivals.failures.isEmpty && grace.failures.isEmpty && growth.failures.isEmpty && ejection.failures.isEmpty
      && defects.failures.isEmpty && suspension.failures.isEmpty && throughput.failures.isEmpty
      && readersBySeat.allSatisfy(\.failures.isEmpty))
  }

  var failures: [Finding] {
    results.failures + repeats.failures + readersBySeat.flatMap(\.failures) + sums.failures
      + liveness.failures + idleness.failures + quarantine.failures
      + fairness.failures + losses.failures + constraints.failures + takeovers.failures + pools.failures
      + pauses.failures + attempts.failures + retryAfters.failures + arrivals.failures + grace.failures
      + growth.failures + ejection.failures + defects.failures + suspension.failures + throughput.failures
  }
}

extension Instant {
  var text: String { "\(nanoseconds / 1_000_000) ms" }
}
