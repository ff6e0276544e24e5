import HTTP

/// `value.change`: how a response differs from its baseline.
package enum PageChange: String, CaseIterable, Sendable {
  case new, changed, same, removed

  /// The member of the value.
  package static let field = "change"

  /// Nil if the responses do not show it.
  ///
  /// - Parameter hasSameContent: whether the parts that the job reads are equal, if both bodies were there to compare.
  package init?(of response: CachedResponse, since baseline: CachedResponse?, hasSameContent: Bool?) {
    guard let baseline, baseline.exists else {
      self = baseline == nil || response.exists ? .new : .same
      return
    }
    switch response.kind {
    case .error: return nil
    case .missing: self = .removed
    case _ where response.isSameVersion(as: baseline): self = .same
    case .content where baseline.kind == .content:
      guard let isSame = hasSameContent ?? (Self.differ(response, baseline) ? false : nil) else { return nil }
      self = isSame ? .same : .changed
    case .content, .redirect: self = .changed
    }
  }

  /// Whether there is evidence of other bytes. A file that was not downloaded has only its headers.
  private static func differ(_ response: CachedResponse, _ baseline: CachedResponse) -> Bool {
    if response.sha256 != nil, baseline.sha256 != nil { return true }
    if response.validators?.agree(with: baseline.headers) == false { return true }
    guard let length = response.headers["content-length"], let earlier = baseline.headers["content-length"] else {
      return false
    }
    return length != earlier
  }
}
