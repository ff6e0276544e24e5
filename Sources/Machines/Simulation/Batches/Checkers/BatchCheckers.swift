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
  /// The checkers that exist once per seat (one coordinator across its restarts).
  private var perSeat: [(readers: ReaderChecker, limits: LimitChecker)] = []
  /// The seat that `readers` and `limits` refer to.
  var currentSeat = 0

  mutating func setSeatCount(_ seats: Int) { perSeat = (0..<seats).map { _ in (ReaderChecker(), LimitChecker()) } }

  var readers: ReaderChecker {
    _read { yield perSeat[currentSeat].readers }
    _modify { yield &perSeat[currentSeat].readers }
  }

  var limits: LimitChecker {
    _read { yield perSeat[currentSeat].limits }
    _modify { yield &perSeat[currentSeat].limits }
  }

  /// Whether any checker has found a violation. Evaluated after each event.
  var haveFailed: Bool {
    !(results.failures.isEmpty && repeats.failures.isEmpty && sums.failures.isEmpty && liveness.failures.isEmpty
      && idleness.failures.isEmpty && quarantine.failures.isEmpty && fairness.failures.isEmpty
      && losses.failures.isEmpty && constraints.failures.isEmpty && takeovers.failures.isEmpty && pools.failures.isEmpty
      && pauses.failures.isEmpty && attempts.failures.isEmpty && retryAfters.failures.isEmpty
      && arrivals.failures.isEmpty && grace.failures.isEmpty && growth.failures.isEmpty && ejection.failures.isEmpty
      && defects.failures.isEmpty && suspension.failures.isEmpty && throughput.failures.isEmpty
      && perSeat.allSatisfy { $0.readers.failures.isEmpty && $0.limits.failures.isEmpty })
  }

  var failures: [Finding] {
    results.failures + repeats.failures + perSeat.flatMap(\.readers.failures) + sums.failures
      + perSeat.flatMap(\.limits.failures) + liveness.failures + idleness.failures + quarantine.failures
      + fairness.failures + losses.failures + constraints.failures + takeovers.failures + pools.failures
      + pauses.failures + attempts.failures + retryAfters.failures + arrivals.failures + grace.failures
      + growth.failures + ejection.failures + defects.failures + suspension.failures + throughput.failures
  }
}

extension Instant {
  var text: String { "\(nanoseconds / 1_000_000) ms" }
}
