import Batch

/// A function that durably replaces the journal's stored term with an updated term that has the same token. A term
/// identifies one run of the coordinator by a random token and an increasing epoch, by which nodes reject older runs.
///
/// The function is called on the event loop, one call at a time, and must call `then` on that loop. It passes nil on
/// success. On failure it passes the cause, and is then called again.
typealias RaiseEpoch = (_ term: JournalTerm, _ then: @escaping (_ failure: String?) -> Void) -> Void
