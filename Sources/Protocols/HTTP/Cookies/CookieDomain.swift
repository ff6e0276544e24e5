import Clockwork

/// The cookies of one domain, in the order in which they are sent: longest path first, then oldest first.
///
/// The bytes of all cookies share one array, so building a request's header needs no reference counting per cookie.
struct CookieDomain: Sendable {
  struct Entry {
    /// The offset in the domain's `text` of the cookie's `name=value` pair, which is followed by its path.
    fileprivate(set) var start: Int
    fileprivate let nameCount: UInt16
    fileprivate let pairCount: UInt16
    fileprivate let pathCount: UInt16
    fileprivate let includesSubdomains: Bool
    let isSecure: Bool
    fileprivate let isHTTPOnly: Bool
    /// The expiry time, or `endOfTime` for a session cookie.
    let expiresAt: Timestamp
    /// The creation time and the last-access time (last set or sent), on the store's logical clock.
    let created: UInt64
    fileprivate(set) var used: UInt64

    var name: Range<Int> { start..<start + Int(nameCount) }
    var pair: Range<Int> { start..<start + Int(pairCount) }
    var path: Range<Int> { pair.upperBound..<pair.upperBound + Int(pathCount) }
  }

  /// The cookies selected for one request.
  struct Choice {
    struct Cookie {
      let domain: Int
      let pair: Range<Int>
      let pathCount: UInt16
      let created: UInt64
    }

    fileprivate(set) var cookies: [Cookie] = []
    /// The earliest expiry among the selected cookies and those excluded only by their path.
    fileprivate(set) var expiresAt = Timestamp.endOfTime
    /// Whether a different request path could select different cookies.
    fileprivate(set) var dependsOnPath = false

    /// Sorts by longest path, then by oldest. This is needed only when the cookies come from several domains.
    mutating func sort() {
      cookies.sort { $0.pathCount == $1.pathCount ? $0.created < $1.created : $0.pathCount > $1.pathCount }
    }
  }

  let name: [UInt8]
  private(set) var entries: [Entry] = []
  /// The pairs and paths of all cookies. The bytes of removed cookies remain until they make up most of the buffer.
  private var text: [UInt8] = []

  init(_ name: [UInt8]) { self.name = name }

  var byteCount: Int { name.count + text.count + entries.count * MemoryLayout<Entry>.stride }

  /// Compares this domain's name with `other`, by length and then bytewise. The result is negative if this name sorts
  /// first.
  func order(to other: Span<UInt8>) -> Int {
    if name.count != other.count { return name.count - other.count }
    for place in 0..<other.count where name[place] != other[place] { return Int(name[place]) - Int(other[place]) }
    return 0
  }

  func cookies(at now: Timestamp) -> [StoredCookie] {
    entries.filter { $0.expiresAt > now }.map { entry in
      StoredCookie(
        pair: Array(text[entry.pair]), nameCount: Int(entry.nameCount), domain: name,
        includesSubdomains: entry.includesSubdomains, path: Array(text[entry.path]), isSecure: entry.isSecure,
        isHTTPOnly: entry.isHTTPOnly, expiresAt: entry.expiresAt == .endOfTime ? nil : entry.expiresAt)
    }
  }

  // MARK: Storing cookies

  /// Stores a cookie. It replaces one with the same name and path, and inherits that cookie's position and creation
  /// time. A host-only cookie and a domain cookie are distinct, as in browsers and libcurl.
  mutating func set(_ cookie: StoredCookie, at now: Timestamp, _ moment: UInt64) {
    entries.removeAll { $0.expiresAt <= now }
    let known = place(of: cookie)
    let entry = Entry(
      start: text.count, nameCount: UInt16(cookie.nameCount), pairCount: UInt16(cookie.pair.count),
      pathCount: UInt16(cookie.path.count), includesSubdomains: cookie.includesSubdomains, isSecure: cookie.isSecure,
      isHTTPOnly: cookie.isHTTPOnly, expiresAt: cookie.expiresAt ?? .endOfTime,
      created: known.map { entries[$0].created } ?? moment, used: moment)
    text += cookie.pair
    text += cookie.path
    if let known {
      entries[known] = entry
    } else {
      entries.insert(entry, at: entries.firstIndex { $0.pathCount < entry.pathCount } ?? entries.count)
    }
    dropOldText()
  }

  /// Removes the stored cookie that `cookie` would replace, and returns whether there was one.
  mutating func remove(_ cookie: StoredCookie) -> Bool {
    guard let known = place(of: cookie) else { return false }
    entries.remove(at: known)
    return true
  }

  mutating func removeAll(where isUnwanted: (Entry) -> Bool) {
    entries.removeAll(where: isUnwanted)
    dropOldText()
  }

  private func place(of cookie: StoredCookie) -> Int? {
    for place in entries.indices {
      let entry = entries[place]
      if entry.includesSubdomains == cookie.includesSubdomains, Int(entry.pathCount) == cookie.path.count,
        Int(entry.nameCount) == cookie.nameCount, text.span.holds(cookie.name.span, at: entry.start),
        text.span.holds(cookie.path.span, at: entry.path.lowerBound)
      {
        return place
      }
    }
    return nil
  }

  private mutating func dropOldText() {
    guard text.count > 1024 + 2 * entries.reduce(0, { $0 + $1.pair.count + $1.path.count }) else { return }
    let old = text
    text = []
    for place in entries.indices {
      let entry = entries[place]
      entries[place].start = text.count
      text += old[entry.start..<entry.path.upperBound]
    }
  }

  // MARK: Selecting cookies

  /// Adds the cookies that match a request to `choice`, and updates their last-access time.
  ///
  /// - Parameter index: this domain's index in the store.
  mutating func choose(
    for place: CookiePlace, isHost: Bool, isSecure: Bool, at now: Timestamp, _ moment: UInt64, _ index: Int,
    into choice: inout Choice
  ) {
    let url = place.url.utf8.span
    let path = url.extracting(place.path)
    choice.cookies.reserveCapacity(choice.cookies.count + entries.count)
    for number in entries.indices {
      let entry = entries[number]
      guard isHost || entry.includesSubdomains, isSecure || !entry.isSecure, entry.expiresAt > now else { continue }
      choice.expiresAt = min(choice.expiresAt, entry.expiresAt)
      if entry.pathCount > 1 {
        choice.dependsOnPath = true
        guard covers(path, entry) else { continue }
      }
      entries[number].used = moment
      choice.cookies.append(
        Choice.Cookie(domain: index, pair: entry.pair, pathCount: entry.pathCount, created: entry.created))
    }
  }

  /// Returns whether an unexpired Secure cookie has the same name as `cookie` and a path that covers `cookie`'s path.
  func hasSecureOne(like cookie: StoredCookie, at now: Timestamp) -> Bool {
    for entry in entries
    where entry.isSecure && entry.expiresAt > now && Int(entry.nameCount) == cookie.nameCount
      && text.span.holds(cookie.name.span, at: entry.start) && covers(cookie.path.span, entry)
    { return true }
    return false
  }

  func append(_ cookie: Choice.Cookie, to field: inout [UInt8]) { field += text[cookie.pair] }

  /// Returns whether `path` path-matches the cookie's path: it is the same path or one below it (RFC 6265, section
  /// 5.1.4).
  private func covers(_ path: Span<UInt8>, _ entry: Entry) -> Bool {
    let count = Int(entry.pathCount)
    if count <= 1 { return true }
    guard path.count >= count, path.holds(text.span.extracting(entry.path), at: 0) else { return false }
    return path.count == count || path[count - 1] == Octet.slash || path[count] == Octet.slash
  }
}

extension Timestamp {
  fileprivate static let endOfTime = Timestamp(milliseconds: .max)
}

extension Span<UInt8> {
  /// Returns whether this host name is `domain` or one of its subdomains.
  func isIn(_ domain: Span<UInt8>) -> Bool {
    let start = count - domain.count
    return holds(domain, at: start) && (start == 0 || self[start - 1] == Octet.dot)
  }

  /// Returns whether the bytes at offset `start` equal `other`.
  func holds(_ other: Span<UInt8>, at start: Int) -> Bool {
    guard start >= 0, count - start >= other.count else { return false }
    for place in 0..<other.count where self[start + place] != other[place] { return false }
    return true
  }
}
