import Clockwork
package import HTTP
import Loop

/// The cookies of one session: requests that carry the same jar see what the others were given.
///
/// It costs no more than an empty object until there is a cookie: most jars never see one.
///
/// Guarded by: the loop of the client whose requests carry it, or its owner's lock.
package final class CookieJar: CookieSource, @unchecked Sendable {
  /// What the latest answer sets, as it came: most jars are never asked for it.
  @exclusivity(unchecked) private var unread: Unread?
  /// Nil until there is a cookie.
  @exclusivity(unchecked) private var store: CookieStore?

  package init() {}

  /// Takes in what an answer sets.
  package func take(_ headers: HTTPHeaders, from place: @autoclosure () -> CookiePlace) {
    guard headers.contains("set-cookie") else { return }
    read()
    unread = Unread(headers: headers, place: place(), time: WallClock.now)
  }

  /// What a request sends in its `Cookie` field; nil: nothing.
  package func field(for place: @autoclosure () -> CookiePlace) -> [UInt8]? {
    read()
    return store == nil ? nil : store?.field(for: place(), at: WallClock.now)
  }

  /// Those that have not expired.
  package var cookies: [StoredCookie] {
    read()
    return store?.cookies(at: WallClock.now) ?? []
  }

  /// The memory that its cookies take.
  package var byteCount: Int {
    read()
    return store?.byteCount ?? 0
  }

  private func read() {
    guard let unread else { return }
    self.unread = nil
    store = store ?? CookieStore()
    store?.take(unread.headers, from: unread.place, at: unread.time, suffixes: PublicSuffixFile.rules)
  }

  /// Takes a cookie in, or out where it has expired. One with a flaw is left aside.
  package func set(_ cookie: StoredCookie) {
    guard cookie.flaw == nil else { return }
    read()
    store = store ?? CookieStore()
    store?.set(cookie, at: WallClock.now)
  }

  package func removeAll() { (store, unread) = (nil, nil) }
}

private final class Unread: Sendable {
  let headers: HTTPHeaders
  let place: CookiePlace
  let time: Timestamp

  init(headers: HTTPHeaders, place: CookiePlace, time: Timestamp) {
    (self.headers, self.place, self.time) = (headers, place, time)
  }
}

/// The list of publicsuffix.org where the system has it: Debian's package `publicsuffix`, and the like elsewhere.
private enum PublicSuffixFile {
  /// Read when the first cookie names a domain. That takes a loop about a millisecond, once in the process's life.
  static let rules = PublicSuffixes(list: bytes) ?? .withoutList

  /// Twenty times as long as it is.
  private static let bytesAtMost = 4 << 20

  private static var bytes: [UInt8] {
    (try? File("/usr/share/publicsuffix/public_suffix_list.dat", .nonBlocking).readToEnd(limit: bytesAtMost)) ?? []
  }
}
