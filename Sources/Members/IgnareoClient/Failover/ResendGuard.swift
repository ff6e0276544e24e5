/// Prevents a request from running twice. After a response is lost, the request may have taken effect, so it may be
/// resent only to a coordinator that knows its idempotency key: the same coordinator, or one that shares its journal.
struct ResendGuard {
  /// The first coordinator whose response was lost.
  private(set) var firstRecipient: CoordinatorURL?
  /// The journal ID of `firstRecipient`.
  private var journalID: String?

  /// - Parameter journal: the coordinator's `journal_id`; nil if it reports none.
  mutating func recordLostResponse(from url: CoordinatorURL, journal: String?) {
    if firstRecipient == nil {
      firstRecipient = url
      self.journalID = journal
    }
  }

  func allows(_ url: CoordinatorURL, journal: String?) -> Bool {
    firstRecipient == nil || firstRecipient == url || (journal != nil && journal == self.journalID)
  }
}
