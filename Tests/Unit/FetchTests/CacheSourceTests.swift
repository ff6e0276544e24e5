import Clockwork
import Fetch
import HTTP
import Testing

@Suite struct CacheSourceTests {
  private static let monday = "Mon, 01 Jun 2026 10:00:00 GMT"

  /// - Parameters:
  ///   - body: nil if the body was not downloaded.
  ///   - sources: IDs of the requesters that received this version. The server may send each of them a different body.
  private func version(_ body: String?, job: Int64, by sources: String..., tag: String? = nil) -> CacheEntry.Version {
    var headers: HTTPHeaders = ["Last-Modified": Self.monday]
    if let tag { headers.add("ETag", tag) }
    var response = CachedResponse(
      since: Timestamp(milliseconds: job), status: 200, httpVersion: "1.1", headers: headers)
    response.bodyBytes = body?.utf8.count ?? 0
    response.sha256 = body
    return CacheEntry.Version(response, body: ArraySlice((body ?? "").utf8), sources: SourceList(sources))
  }

  private func replay(_ entry: CacheEntry, for source: String) -> String {
    let (version, isDoubtful) = entry.replay(for: source)
    return String(decoding: version.body, as: UTF8.self) + (isDoubtful ? "?" : "")
  }

  /// All versions have the same `Last-Modified` date. The reference model records only which body the server sends to
  /// each source.
  @Test(arguments: 1...30) func noSourceIsListedWithAnotherSourcesBody(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    let bodies = ["ann": "a", "bob": "b", "cy": "a"]
    var entry = CacheEntry(current: version("a", job: 0, by: "ann"))
    for step in Int64(0)..<40 {
      let source = bodies.keys.sorted()[Int.random(in: 0..<3, using: &random)]
      let received = version(Bool.random(using: &random) ? bodies[source] : nil, job: step / 2, by: source)
      entry = entry.adding(received) ?? entry
      #expect(entry.current.sources.ids.last == source)
      for version in entry.versions where !version.body.isEmpty {
        #expect(version.sources.ids.allSatisfy { bodies[$0] == version.response.sha256 })
      }
      #expect(CacheFormat.decode(Array(CacheFormat.encode(entry).joined())) == entry)
    }
  }

  @Test func anETagShowsThatTwoSourcesHaveOneVersion() {
    let entry = CacheEntry(current: version("a", job: 1, by: "ann", tag: #""x""#))
    let updated = entry.adding(version(nil, job: 2, by: "bob", tag: #""x""#))
    #expect(updated?.current.sources.ids == ["ann", "bob"] && updated?.current.body == entry.current.body)
  }

  @Test func theFirstSourceAdoptsAVersionWithoutAList() throws {
    let released = CacheEntry(current: version("a", job: 1))
    #expect(released.current.sources.admits("ann") && released.current.sources.admits("bob"))
    let adopted = try #require(released.confirming(released.current.response, by: "ann"))
    #expect(adopted.current.sources.admits("ann") && !adopted.current.sources.admits("bob"))
    #expect(adopted.confirming(released.current.response, by: "ann") == nil)
  }

  @Test func aVersionListsTheLastEightSources() {
    var entry = CacheEntry(current: version("a", job: 1, by: "steady"))
    for source in (1...9).flatMap({ ["\($0)", "steady"] }) {
      entry = entry.confirming(entry.current.response, by: source) ?? entry
    }
    #expect(entry.current.sources.ids == ["3", "4", "5", "6", "7", "8", "9", "steady"])
  }

  @Test func aReplayPrefersTheSourcesOwnVersion() {
    let two = CacheEntry(current: version("b", job: 2, by: "bob"), previous: version("a", job: 1, by: "ann"))
    #expect(["ann", "bob", "cy"].map { replay(two, for: $0) } == ["a", "b", "b?"])
    for previous in [version("a", job: 1, by: "bob"), version("a", job: 1)] {
      #expect(replay(CacheEntry(current: two.current, previous: previous), for: "cy") == "b")
    }
  }

  @Test func aReplayIsDoubtfulIfAnotherSourceReplacedTheVersionInTheSameJob() throws {
    let entry = try #require(CacheEntry(current: version("a", job: 1, by: "de")).adding(version("b", job: 1, by: "us")))
    #expect(["de", "us"].map { replay(entry, for: $0) } == ["b?", "b"])
  }

  @Test(arguments: [
    ("Thu, 01 Jan 1970 00:00:01 GMT", #""1-2a""#, []), ("Thu, 01 Jan 1970 00:00:00 GMT", #"W/"0-2a""#, []),
    ("Tue, 01 Jan 1980 00:00:00 GMT", #""12cea600-2a""#, []),
    ("Thu, 01 Jan 1970 00:00:01 GMT", #""9k1cz0w5hq""#, ["If-None-Match"]),
    ("Mon, 31 Dec 1990 23:59:59 GMT", #"W/"2a-3e8""#, ["If-None-Match"]),
    ("Tue, 01 Jan 1991 00:00:00 GMT", #""1-2a""#, ["If-None-Match", "If-Modified-Since"]),
  ])
  func theTimestampOfAReproducibleBuildIsNotAValidator(date: String, tag: String, sent: [String]) {
    var request = HTTPHeaders()
    Validators(["Last-Modified": date, "ETag": tag])?.add(to: &request)
    #expect(request.all.map(\.name) == sent)
  }
}
