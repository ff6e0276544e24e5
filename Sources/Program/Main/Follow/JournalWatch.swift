import Clockwork

/// Decides what a command does while the results of its batch cannot be stored, as on a full disk.
struct JournalWatch {
  enum Policy {
    /// The batch outlives the command, and resumes by itself.
    case cluster
    /// Ending would lose responses that are only in memory and must not be requested again.
    case wait
    case end
  }

  static let patience = Duration.seconds(3_600)

  private let policy: Policy
  private var since: Instant?

  init(_ policy: Policy) { self.policy = policy }

  /// - Returns: a line for the user when the trouble begins or ends.
  mutating func check(_ batch: BatchStatus, at now: Instant) throws(Failure) -> String? {
    guard let error = batch.journalError else {
      return since.take().map { _ in "results can be stored again; continuing" }
    }
    let isNew = since == nil
    since = since ?? now
    guard policy != .cluster else { return isNew ? "the batch is waiting: \(error.message)" : nil }
    guard policy == .wait, now - (since ?? now) < Self.patience else {
      throw error.isDiskFull
        ? .fullDisk : Failure("\(error.message); fix that, then repeat the command", code: Failure.diskFull)
    }
    guard isNew else { return nil }
    return "\(error.isDiskFull ? Failure.fullDiskCause : error.message). The job waits for up to an hour, "
      + "and continues once that is fixed. Ending it now may lose responses that are not stored yet"
  }
}
