package import Clockwork

/// All that the cache keeps of one request: the latest version of its response, and the one before.
///
/// The previous version is the baseline for the job that stored the latest one, so that a retry or a resumed job
/// reports the same change.
package struct CacheEntry: Equatable, Sendable {
  package struct Version: Equatable, Sendable {
    package private(set) var response: CachedResponse
    package let body: ArraySlice<UInt8>

    package init(_ response: CachedResponse, body: ArraySlice<UInt8>) {
      self.response = response
      self.response.storedBytes = body.count
      self.body = body
    }
  }

  package let current: Version
  package let previous: Version?

  package init(current: Version, previous: Version? = nil) {
    self.current = current
    self.previous = previous
  }

  /// From the newest.
  package var versions: [Version] { [current] + (previous.map { [$0] } ?? []) }

  /// Whether the resource exists, or did before it was removed.
  package var hasExisted: Bool { versions.contains(where: \.response.exists) }

  /// The newest version from before a job began.
  package func baseline(forJobSince start: Timestamp) -> Version? { versions.first { $0.response.since < start } }

  /// The entry after a response; nil if it stays as it is.
  package func adding(_ received: Version) -> CacheEntry? {
    let (new, old) = (received.response, current.response)
    if new.isSameVersion(as: old) { return refreshed(by: received).map { CacheEntry(current: $0, previous: previous) } }
    if new.kind == .error, old.kind != .error { return nil }
    if old.since < new.since { return CacheEntry(current: received, previous: current) }
    var replacement = new
    replacement.since = old.since
    return CacheEntry(current: Version(replacement, body: received.body), previous: previous)
  }

  /// The current version with new validators, or with more of its body; nil if the response adds nothing.
  private func refreshed(by received: Version) -> Version? {
    var (new, body) = (received.response, received.body)
    let old = current.response
    new.since = old.since
    // A job that is no crawl recognizes no choice.
    if new.setsCookies { new.choice = new.choice ?? old.choice }
    if body.count < current.body.count { body = current.body }
    if new.sha256 == nil {
      new.sha256 = old.sha256
      new.bodyBytes = old.sha256 == nil ? max(old.bodyBytes, new.bodyBytes) : old.bodyBytes
    }
    let isUseful =
      new.validators != old.validators || new.finalURL != old.finalURL || new.sha256 != old.sha256
      || new.setsCookies != old.setsCookies || new.choice != old.choice || body.count > current.body.count
    // Validators may agree although the bodies do not, and then the stored bytes are those of another version.
    if body.count > new.bodyBytes { body = received.body }
    return isUseful ? Version(new, body: body) : nil
  }
}
