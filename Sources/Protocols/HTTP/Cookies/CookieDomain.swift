import Clockwork

/// The cookies of one domain, in the order in which they are sent: longest path first, then oldest first.
///
/// The bytes of all cookies share one array, so building a request's header needs no reference counting per cookie.
struct CookieDomain: Sendable {
  /// One cookie's attributes, and the location of its bytes in `text`.
  struct Entry {
    /// The offset in the domain's `text` of the cookie's `name=value` pair. The cookie's path directly follows the
    /// pair.
    fileprivate(set) var start: Int
    fileprivate let nameLength: UInt16
    fileprivate let pairLength: UInt16
    fileprivate let pathLength: UInt16
    fileprivate let includesSubdomains: Bool
    let isSecure: Bool
    fileprivate let isHTTPOnly: Bool
    /// The expiry time, or `endOfTime` for a session cookie.
    let expiresAt: Timestamp
    /// The creation time as a logical time: a value of a counter in `CookieStore` that only orders events.
    let created: UInt64
    /// The logical time at which the cookie was last set or selected for a request.
    fileprivate(set) var lastAccessed: UInt64

    var name: Range<Int> { start..<start + Int(nameLength) }
    var pair: Range<Int> { start..<start + Int(pairLength) }
    var path: Range<Int> { pair.upperBound..<pair.upperBound + Int(pathLength) }
  }

  /// The cookies selected for one request.
  struct Selection {
    struct Cookie {
      /// The index of the cookie's domain in `CookieStore.domains`.
      let domain: Int
      let pair: Range<Int>
      let pathLength: UInt16
      let created: UInt64
    }

    fileprivate(set) var cookies: [Cookie] = []
    /// The time until which this selection can be cached: the earliest expiry among the selected cookies and the
    /// cookies that would match with another request path.
    fileprivate(set) var expiresAt = Timestamp.endOfTime
    /// Whether a different request path could select different cookies.
    fileprivate(set) var dependsOnPath = false

    /// Sorts the cookies by longest path, then oldest first. Each domain's cookies are already in that order, so a
    /// selection from one domain needs no sorting.
    mutating func sort() {
      cookies.sort { $0.pathLength == $1.pathLength ? $0.created < $1.created : $0.pathLength > $1.pathLength }
    }
  }

  let name: [UInt8]
  private(set) var entries: [Entry] = []
  /// The `name=value` pairs and the paths of all cookies. The bytes of removed cookies remain until `compactText` drops
  /// them.
  private var text: [UInt8] = []

  init(_ name: [UInt8]) { self.name = name }

  var byteCount: Int { name.count + text.count + entries.count * MemoryLayout<Entry>.stride }

  /// Compares this domain's name with `other`, by length and then bytewise. The result is negative if this name sorts
  /// first.
  func compare(to other: Span<UInt8>) -> Int {
    if name.count != other.count { return name.count - other.count }
    for index in 0..<other.count where name[index] != other[index] { return Int(name[index]) - Int(other[index]) }
    return 0
  }

  func cookies(at now: Timestamp) -> [StoredCookie] {
    entries.filter { $0.expiresAt > now }.map { entry in
      StoredCookie(
        pair: Array(text[entry.pair]), nameLength: Int(entry.nameLength), domain: name,
        includesSubdomains: entry.includesSubdomains, path: Array(text[entry.path]), isSecure: entry.isSecure,
        isHTTPOnly: entry.isHTTPOnly, expiresAt: entry.expiresAt == .endOfTime ? nil : entry.expiresAt)
    }
  }

  // MARK: Storing cookies

  /// Removes expired cookies and stores `cookie`. If a stored cookie has the same name, path and `includesSubdomains`,
  /// `cookie` replaces it and inherits its position and creation time. A host-only cookie and one that includes
  /// subdomains can thus coexist, as in browsers and libcurl.
  mutating func set(_ cookie: StoredCookie, at now: Timestamp, _ logicalTime: UInt64) {
    entries.removeAll { $0.expiresAt <= now }
    let existing = index(of: cookie)
    let entry = Entry(
      start: text.count, nameLength: UInt16(cookie.nameLength), pairLength: UInt16(cookie.pair.count),
      pathLength: UInt16(cookie.path.count), includesSubdomains: cookie.includesSubdomains, isSecure: cookie.isSecure,
      isHTTPOnly: cookie.isHTTPOnly, expiresAt: cookie.expiresAt ?? .endOfTime,
      created: existing.map { entries[$0].created } ?? logicalTime, lastAccessed: logicalTime)
    text += cookie.pair
    text += cookie.path
    if let existing {
      entries[existing] = entry
    } else {
      entries.insert(entry, at: entries.firstIndex { $0.pathLength < entry.pathLength } ?? entries.count)
    }
    compactText()
  }

  /// Removes the stored cookie with the same name, path and `includesSubdomains` as `cookie`, and returns whether there
  /// was one.
  mutating func remove(_ cookie: StoredCookie) -> Bool {
    guard let existing = index(of: cookie) else { return false }
    entries.remove(at: existing)
    return true
  }

  mutating func removeAll(where shouldRemove: (Entry) -> Bool) {
    entries.removeAll(where: shouldRemove)
    compactText()
  }

  private func index(of cookie: StoredCookie) -> Int? {
    for index in entries.indices {
      let entry = entries[index]
      if entry.includesSubdomains == cookie.includesSubdomains, Int(entry.pathLength) == cookie.path.count,
        Int(entry.nameLength) == cookie.nameLength, text.span.matches(cookie.name.span, at: entry.start),
        text.span.matches(cookie.path.span, at: entry.path.lowerBound)
      {
        return index
      }
    }
    return nil
  }

  /// Drops the bytes of removed cookies from `text` if they outnumber the bytes of the stored cookies by more than 1
  /// KiB.
  private mutating func compactText() {
    guard text.count > 1024 + 2 * entries.reduce(0, { $0 + $1.pair.count + $1.path.count }) else { return }
    let old = text
    text = []
    for index in entries.indices {
      let entry = entries[index]
      entries[index].start = text.count
      text += old[entry.start..<entry.path.upperBound]
    }
  }

  // MARK: Selecting cookies

  /// Adds the cookies that match a request to `selection`, and updates their last-access time.
  ///
  /// - Parameters:
  ///   - isHost: whether this domain is the request's host itself, rather than a parent domain of it.
  ///   - isSecure: whether Secure cookies may be sent.
  ///   - index: this domain's index in `CookieStore.domains`.
  mutating func select(
    for origin: CookieOrigin, isHost: Bool, isSecure: Bool, at now: Timestamp, _ logicalTime: UInt64, _ index: Int,
    into selection: inout Selection
  ) {
    let url = origin.url.utf8.span
    let path = url.extracting(origin.path)
    selection.cookies.reserveCapacity(selection.cookies.count + entries.count)
    for entryIndex in entries.indices {
      let entry = entries[entryIndex]
      guard isHost || entry.includesSubdomains, isSecure || !entry.isSecure, entry.expiresAt > now else { continue }
      selection.expiresAt = min(selection.expiresAt, entry.expiresAt)
      if entry.pathLength > 1 {
        selection.dependsOnPath = true
        guard pathMatches(path, entry) else { continue }
      }
      entries[entryIndex].lastAccessed = logicalTime
      selection.cookies.append(
        Selection.Cookie(domain: index, pair: entry.pair, pathLength: entry.pathLength, created: entry.created))
    }
  }

  /// Returns whether an unexpired Secure cookie has the same name as `cookie`, and a path that is `cookie`'s path or a
  /// parent of it.
  func hasSecureCookie(shadowedBy cookie: StoredCookie, at now: Timestamp) -> Bool {
    for entry in entries
    where entry.isSecure && entry.expiresAt > now && Int(entry.nameLength) == cookie.nameLength
      && text.span.matches(cookie.name.span, at: entry.start) && pathMatches(cookie.path.span, entry)
    { return true }
    return false
  }

  func append(_ cookie: Selection.Cookie, to field: inout [UInt8]) { field += text[cookie.pair] }

  /// Returns whether `path` is the path of `entry` or is below it (RFC 6265, section 5.1.4). For example, `/a` and
  /// `/a/b` match an entry with the path `/a`, but `/ab` does not.
  private func pathMatches(_ path: Span<UInt8>, _ entry: Entry) -> Bool {
    let count = Int(entry.pathLength)
    if count <= 1 { return true }
    guard path.count >= count, path.matches(text.span.extracting(entry.path), at: 0) else { return false }
    return path.count == count || path[count - 1] == Octet.slash || path[count] == Octet.slash
  }
}

extension Timestamp {
  fileprivate static let endOfTime = Timestamp(milliseconds: .max)
}

extension Span<UInt8> {
  /// Returns whether this host name is `domain` or one of its subdomains.
  func domainMatches(_ domain: Span<UInt8>) -> Bool {
    let start = count - domain.count
    return matches(domain, at: start) && (start == 0 || self[start - 1] == Octet.dot)
  }

  /// Returns whether the bytes at offset `start` equal `other`.
  func matches(_ other: Span<UInt8>, at start: Int) -> Bool {
    guard start >= 0, count - start >= other.count else { return false }
    for index in 0..<other.count where self[start + index] != other[index] { return false }
    return true
  }
}
