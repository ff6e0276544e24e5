/// Keeps a request that may have taken effect from reaching a coordinator that does not know its idempotency key.
struct ResendGuard {
  /// Where a response was first lost.
  private(set) var origin: CoordinatorURL?
  private var journal: String?

  /// - Parameter journal: the coordinator's `journal_id`; nil if it reports none.
  mutating func recordLostResponse(from url: CoordinatorURL, journal: String?) {
    if origin == nil { (origin, self.journal) = (url, journal) }
  }

  func allows(_ url: CoordinatorURL, journal: String?) -> Bool {
    origin == nil || origin == url || (journal != nil && journal == self.journal)
  }
}
