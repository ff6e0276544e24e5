package import Clockwork

/// The response cache's entry for one request: the latest version of its response, and the one before.
///
/// A job (a resumable command) reports whether a page has changed since an earlier job. It compares the response with a
/// baseline, which is the newest version from before the job began. The entry keeps the previous version too, so that a
/// retry still finds that baseline after the first attempt has stored a new version.
///
/// A server may send different bodies to different accounts or proxies. Each version therefore records its sources. A
/// source is an id for the secrets and the proxy that a request used.
package struct CacheEntry: Equatable, Sendable {
  package struct Version: Equatable, Sendable {
    package private(set) var response: CachedResponse
    package fileprivate(set) var body: ArraySlice<UInt8>
    package fileprivate(set) var sources: SourceList

    package init(_ response: CachedResponse, body: ArraySlice<UInt8>, sources: SourceList = SourceList()) {
      self.response = response
      self.response.storedBytes = body.count
      self.body = body
      self.sources = sources
    }
  }

  package let current: Version
  package let previous: Version?

  package init(current: Version, previous: Version? = nil) {
    self.current = current
    self.previous = previous
  }

  /// The versions, newest first.
  package var versions: [Version] { [current] + (previous.map { [$0] } ?? []) }

  /// A copy without the bodies, to hold while a request waits. It must not be stored, because its metadata still has
  /// the bodies' sizes.
  package var withoutBodies: CacheEntry {
    var current = current
    var previous = previous
    current.body = []
    previous?.body = []
    return CacheEntry(current: current, previous: previous)
  }

  /// Whether the resource exists, or did before it was removed.
  package var hasExisted: Bool { versions.contains(where: \.response.exists) }

  /// The newest version from before a job began.
  package func baseline(forJobSince start: Timestamp) -> Version? { versions.first { $0.response.since < start } }

  /// Returns the version for an offline request from `source`. `isDoubtful` is true if the version was sent to another
  /// source, and the server may send this source a different one.
  package func replay(for source: String) -> (version: Version, isDoubtful: Bool) {
    if let own = versions.first(where: { $0.sources.ids.contains(source) }) { return (own, false) }
    // This source has received neither version. The server may distinguish sources if two of them got different
    // versions, either within one job (`isContested`) or as the previous and the current version.
    return (current, current.sources.isContested || previous?.sources.isDisjoint(with: current.sources) == true)
  }

  /// Returns the entry after the server has confirmed one of its versions to `source` with a 304. Returns nil if the
  /// entry does not change.
  package func confirming(_ response: CachedResponse, by source: String) -> CacheEntry? {
    var versions = versions
    guard let index = versions.firstIndex(where: { $0.response == response }),
      versions[index].sources.ids.last != source
    else { return nil }
    versions[index].sources = versions[index].sources.adding([source])
    return CacheEntry(current: versions[0], previous: versions.dropFirst().first)
  }

  /// Returns the entry after a full response was received, or nil if the entry does not change.
  package func adding(_ received: Version) -> CacheEntry? {
    let new = received.response
    let old = current.response
    // An equal `Last-Modified` date proves nothing if the two responses went to different sources.
    if new.isSameVersion(as: old, trustsDates: !received.sources.isDisjoint(with: current.sources)) {
      return refreshed(by: received).map { CacheEntry(current: $0, previous: previous) }
    }
    // An error response never replaces a useful one.
    if new.kind == .error, old.kind != .error { return nil }
    // `since` is the start of the job that received a version. A later job keeps the current version as its baseline.
    // Otherwise the current version is replaced, and the baseline stays.
    if old.since < new.since { return CacheEntry(current: received, previous: current) }
    var replacement = new
    replacement.since = old.since
    let sources = received.sources.replacing(current.sources)
    return CacheEntry(current: Version(replacement, body: received.body, sources: sources), previous: previous)
  }

  /// The current version with new validators, another source, or more of its body; nil if the response adds nothing.
  private func refreshed(by received: Version) -> Version? {
    var new = received.response
    var body = received.body
    let old = current.response
    new.since = old.since
    // Keep the stored locale cookies if the new response has none, because only a crawl records them.
    if new.setsCookies { new.localeCookies = new.localeCookies ?? old.localeCookies }
    if body.count < current.body.count { body = current.body }
    // A response without a hash was received only in part, so keep what is known about the complete body.
    if new.sha256 == nil {
      new.sha256 = old.sha256
      new.bodyBytes = old.sha256 == nil ? max(old.bodyBytes, new.bodyBytes) : old.bodyBytes
    }
    let sources = current.sources.adding(received.sources.ids)
    let isUseful =
      sources != current.sources || new.validators != old.validators || new.finalURL != old.finalURL
      || new.sha256 != old.sha256
      || new.setsCookies != old.setsCookies || new.localeCookies != old.localeCookies || body.count > current.body.count
    // Validators may agree although the bodies do not, and then the stored bytes are those of another version.
    if body.count > new.bodyBytes { body = received.body }
    return isUseful ? Version(new, body: body, sources: sources) : nil
  }
}
