import Clockwork

/// The cookies of one domain, in the order of sending: the longest path first, then the oldest.
///
/// Their text lies in one array, so that a request counts no references to read them.
struct CookieDomain: Sendable {
  struct Entry {
    /// In the domain's text: name, equals sign and value, then the path.
    fileprivate(set) var start: Int
    fileprivate let nameCount: UInt16
    fileprivate let pairCount: UInt16
    fileprivate let pathCount: UInt16
    fileprivate let includesSubdomains: Bool
    let isSecure: Bool
    fileprivate let isHTTPOnly: Bool
    /// The end of time for one that ends with its jar.
    let expiresAt: Timestamp
    /// Moments of the store: when it was first set, and when it was last set or sent.
    let created: UInt64
    fileprivate(set) var used: UInt64

    var name: Range<Int> { start..<start + Int(nameCount) }
    var pair: Range<Int> { start..<start + Int(pairCount) }
    var path: Range<Int> { pair.upperBound..<pair.upperBound + Int(pathCount) }
  }

  /// Cookies that go out with a request.
  struct Choice {
    struct Cookie {
      let domain: Int
      let pair: Range<Int>
      let pathCount: UInt16
      let created: UInt64
    }

    fileprivate(set) var cookies: [Cookie] = []
    /// When the first of them, or of those left out, expires.
    fileprivate(set) var expiresAt = Timestamp.endOfTime
    /// Whether another path would have made another choice.
    fileprivate(set) var dependsOnPath = false

    /// The longest path first, then the oldest: what comes from several domains is not in order yet.
    mutating func sort() {
      cookies.sort { $0.pathCount == $1.pathCount ? $0.created < $1.created : $0.pathCount > $1.pathCount }
    }
  }

  let name: [UInt8]
  private(set) var entries: [Entry] = []
  /// That of cookies that are gone, too, until it is most of it.
  private var text: [UInt8] = []

  init(_ name: [UInt8]) { self.name = name }

  var byteCount: Int { name.count + text.count + entries.count * MemoryLayout<Entry>.stride }

  /// Below zero where it stands before the other: the shortest name is the first one.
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

  // MARK: Setting

  /// One of the same name and path makes room for it and hands its place on. One for the host alone stands beside one
  /// for the whole domain, as browsers and libcurl have it.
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

  /// Returns whether it was there.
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

  // MARK: Sending

  /// Adds those that go out with a request, and notes that they do.
  ///
  /// - Parameter index: the domain's own in its store.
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

  /// Is there a cookie for TLS only that would be sent to the same places as that one, by that name?
  func hasSecureOne(like cookie: StoredCookie, at now: Timestamp) -> Bool {
    for entry in entries
    where entry.isSecure && entry.expiresAt > now && Int(entry.nameCount) == cookie.nameCount
      && text.span.holds(cookie.name.span, at: entry.start) && covers(cookie.path.span, entry)
    { return true }
    return false
  }

  func append(_ cookie: Choice.Cookie, to field: inout [UInt8]) { field += text[cookie.pair] }

  /// Is the path the cookie's, or one below it (RFC 6265, section 5.1.4)?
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
  /// Is the host that domain, or one below it?
  func isIn(_ domain: Span<UInt8>) -> Bool {
    let start = count - domain.count
    return holds(domain, at: start) && (start == 0 || self[start - 1] == Octet.dot)
  }

  /// Do those bytes stand there?
  func holds(_ other: Span<UInt8>, at start: Int) -> Bool {
    guard start >= 0, count - start >= other.count else { return false }
    for place in 0..<other.count where self[start + place] != other[place] { return false }
    return true
  }
}
