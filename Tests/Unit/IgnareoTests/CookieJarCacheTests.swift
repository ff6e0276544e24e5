import Clockwork
import HTTP
import Testing

@testable import Ignareo

@Suite struct CookieJarCacheTests {
  private let origin = CookieOrigin(url: "http://h/", host: "h", isTLS: false)

  private func set(_ value: String, in scope: CookieJarCache.Scope, listing: UInt64? = nil) async {
    await scope.withJar(listing: listing, login: nil) { $0.storeCookies(["Set-Cookie": "a=\(value)"], from: origin) }
  }

  private func field(in scope: CookieJarCache.Scope, listing: UInt64? = nil) async -> String? {
    await scope.withJar(listing: listing, login: nil) { $0.cookieHeader(for: origin) }
      .map { String(decoding: $0, as: UTF8.self) }
  }

  @Test func batchesAndListingsShareNothing() async {
    let cache = CookieJarCache()
    await set("1", in: cache.scope(batch: "a"), listing: 7)
    #expect(await field(in: cache.scope(batch: "a"), listing: 7) == "a=1")
    #expect(await field(in: cache.scope(batch: "a"), listing: 8) == nil)
    #expect(await field(in: cache.scope(batch: "a")) == nil)
    #expect(await field(in: cache.scope(batch: "b"), listing: 7) == nil)
  }

  @Test func aFullCacheKeepsTheJarsInUse() async {
    let scope = CookieJarCache(generationBytes: 16 << 10).scope(batch: "a")
    await set("crawl", in: scope)
    for listing: UInt64 in 1...20 {
      await set(String(repeating: "x", count: 4_000), in: scope, listing: listing)
      #expect(await field(in: scope) == "a=crawl")
    }
    #expect(await field(in: scope, listing: 20) != nil)
    #expect(await field(in: scope, listing: 12) == nil)
  }

  @Test func anUnusedJarExpires() async {
    let cache = CookieJarCache()
    let used = cache.scope(batch: "a")
    let unused = cache.scope(batch: "b")
    await set("1", in: used)
    await set("2", in: unused)
    for minute in 0...25 {
      cache.expire(at: Instant.zero + .seconds(60 * minute))
      #expect(await field(in: used) == "a=1")
    }
    #expect(await field(in: unused) == nil)
  }
}
