import Batch

/// A function that durably saves an updated term, for example one with a higher epoch. A term identifies one run of the
/// coordinator. It has a random token, which never changes, and an increasing epoch number, by which nodes reject older
/// runs.
///
/// The function is called on the event loop, one call at a time, and must call `then` on that loop. It passes nil on
/// success. On failure it passes the cause, and is then called again.
typealias RaiseEpoch = (_ term: JournalTerm, _ then: @escaping (_ failure: String?) -> Void) -> Void
