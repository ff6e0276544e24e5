import HTTP

/// The `change` member of a task's result value: how a response differs from its baseline, which is the newest version
/// that was cached before the job began.
package enum PageChange: String, CaseIterable, Sendable {
  case new, changed, same, removed

  /// The name of the member in the task's result value.
  package static let field = "change"

  /// Returns nil if the responses do not show whether the page has changed.
  ///
  /// - Parameter hasSameContent: whether the parts that the job reads are equal; nil unless both bodies were available
  ///   to compare.
  package init?(of response: CachedResponse, since baseline: CachedResponse?, hasSameContent: Bool?) {
    guard let baseline, baseline.exists else {
      // A page that was missing before, and still is, counts as unchanged.
      self = baseline == nil || response.exists ? .new : .same
      return
    }
    switch response.kind {
    case .error: return nil
    case .missing: self = .removed
    case _ where response.isSameVersion(as: baseline): self = .same
    case .content where baseline.kind == .content:
      // If the bodies could not be compared, hashes or headers can show only a change, not that the page is the same.
      guard let isSame = hasSameContent ?? (Self.differ(response, baseline) ? false : nil) else { return nil }
      self = isSame ? .same : .changed
    case .content, .redirect: self = .changed
    }
  }

  /// Whether there is evidence that the bodies differ. A file that was not downloaded can be compared only by its
  /// headers.
  private static func differ(_ response: CachedResponse, _ baseline: CachedResponse) -> Bool {
    // The caller has already found that the versions do not match, so two hashes must differ.
    if response.sha256 != nil, baseline.sha256 != nil { return true }
    if response.validators?.agree(with: baseline.headers) == false { return true }
    guard let length = response.headers["content-length"], let earlier = baseline.headers["content-length"] else {
      return false
    }
    return length != earlier
  }
}
