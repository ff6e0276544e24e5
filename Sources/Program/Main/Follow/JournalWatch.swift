import Clockwork

/// Decides whether a command keeps waiting or fails while the journal cannot store its batch's results, such as on a
/// full disk.
struct JournalWatch {
  enum Policy {
    /// The batch runs on a cluster, where it outlives the command and resumes automatically. The command only reports
    /// the error.
    case cluster
    /// Wait up to `maxWait`, because exiting would lose responses that exist only in memory and must not be requested
    /// again.
    case wait
    /// Fail immediately.
    case fail
  }

  static let maxWait = Duration.seconds(3_600)

  private let policy: Policy
  /// When the current journal error was first seen; nil if there is none.
  private var errorSince: Instant?

  init(_ policy: Policy) { self.policy = policy }

  /// - Returns: a message for the user when a journal error appears or clears.
  mutating func check(_ batch: BatchStatus, at now: Instant) throws(Failure) -> String? {
    guard let error = batch.journalError else {
      return errorSince.take().map { _ in "results can be stored again; continuing" }
    }
    let isNew = errorSince == nil
    errorSince = errorSince ?? now
    guard policy != .cluster else { return isNew ? "the batch is waiting: \(error.message)" : nil }
    guard policy == .wait, now - (errorSince ?? now) < Self.maxWait else {
      throw error.isDiskFull
        ? .fullDisk : Failure("\(error.message); fix that, then repeat the command", code: Failure.diskFull)
    }
    guard isNew else { return nil }
    return "\(error.isDiskFull ? Failure.fullDiskCause : error.message). The job waits for up to an hour, "
      + "and continues once that is fixed. Ending it now may lose responses that are not stored yet"
  }
}
