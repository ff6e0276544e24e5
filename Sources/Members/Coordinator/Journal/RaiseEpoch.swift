import Batch

/// Durably replaces the stored term with a changed one that has the same token. It is called on the loop, one call at a
/// time, and calls back there: with nil, or with the cause of a failure, after which it is called again.
typealias RaiseEpoch = (_ term: JournalTerm, _ then: @escaping (_ failure: String?) -> Void) -> Void
