import Clockwork
import Fetch
import HTTP
import JSON
import Messages
import Testing

@Suite struct CacheTests {
  private func version(_ body: String, job: Int64, status: Int = 200, _ headers: HTTPHeaders = [:])
    -> CacheEntry.Version
  {
    var response = CachedResponse(
      since: Timestamp(milliseconds: job), status: status, httpVersion: "1.1", headers: headers)
    response.bodyBytes = body.utf8.count
    response.sha256 = body
    return CacheEntry.Version(response, body: ArraySlice(body.utf8))
  }

  private func plan(_ members: String) throws -> FetchPlan {
    let urls = URLRules(target: { URLTarget(url: $0, host: "h") }, proxy: { $0 })
    return try FetchCompiler(urls: urls).plan(JSONValue.parse("{\(members)}"))
  }

  @Test func theFirstFormatStaysReadable() throws {
    let description =
      #"[{"since_ms":2,"status":200,"http_version":"1.1","sets_cookies":false,"bytes":3,"stored_bytes":3,"#
      + #""sha256":"new","headers":["ETag:\"2\""]},{"since_ms":1,"status":404,"http_version":"1.1","#
      + #""sets_cookies":false,"bytes":4,"stored_bytes":4,"sha256":"gone","headers":[]}]"#
    let file = Array("ignareo-cache 1 48bcfc9c\n\(description)\nnewgone".utf8)
    let entry = CacheEntry(
      current: version("new", job: 2, ["ETag": #""2""#]), previous: version("gone", job: 1, status: 404))
    #expect(CacheFormat.decode(file) == entry)
  }

  @Test func everyCorruptByteAndEveryTruncationIsAMiss() {
    var headers = HTTPHeaders()
    headers.add("Location", bytes: [0x2f, 0xe9])
    let entry = CacheEntry(current: version("", job: 2, status: 301, headers), previous: version("a\nb", job: 1))
    let file = Array(CacheFormat.encode(entry).joined())
    #expect(CacheFormat.decode(file) == entry)
    for index in file.indices {
      var corrupt = file
      corrupt[index] ^= 1
      #expect(CacheFormat.decode(corrupt) == nil && CacheFormat.decode(Array(file[..<index])) == nil)
    }
  }

  /// The reference model remembers only the page's state at the end of the previous job.
  @Test(arguments: 1...20) func everyAttemptIsComparedWithTheFinalVersionOfThePreviousJob(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var entry = CacheEntry(current: version("a", job: 0))
    var last = (body: "a", status: 200)
    for job in Int64(1)...30 {
      let before = last
      for _ in 0..<Int.random(in: 1...3, using: &random) {
        let status = [200, 200, 200, 404, 403][Int.random(in: 0..<5, using: &random)]
        let body = status == 200 && Bool.random(using: &random) ? "a" : "b"
        let received = version(body, job: job, status: status)
        let baseline = entry.baseline(forJobSince: received.response.since)?.response
        let expected: PageChange? =
          switch (before.status, status) {
          case (200, 200): before.body == body ? .same : .changed
          case (200, 404): .removed
          case (200, _): nil
          case (_, 200): .new
          default: .same
          }
        #expect(PageChange(of: received.response, since: baseline, hasSameContent: nil) == expected)
        entry = entry.adding(received) ?? entry
        if status != 403 { last = (body, status) }
      }
    }
  }

  @Test func aResponseWithoutItsBodyKeepsTheStoredOne() {
    let entry = CacheEntry(current: version("body", job: 1, ["ETag": #"W/"x""#]))
    let head = CachedResponse(
      since: Timestamp(milliseconds: 2), status: 200, httpVersion: "1.1", headers: ["ETag": #""x""#])
    let updated = entry.adding(CacheEntry.Version(head, body: []))
    #expect(updated?.current.response.hasWholeBody == true && updated?.previous == nil)
    #expect(updated?.current.body == entry.current.body)
  }

  @Test func aFileThatWasNotDownloadedChangesOnlyWithEvidence() {
    func change(_ before: HTTPHeaders, _ after: HTTPHeaders) -> PageChange? {
      let first = Timestamp(milliseconds: 1)
      let second = Timestamp(milliseconds: 2)
      return PageChange(
        of: CachedResponse(since: second, status: 200, httpVersion: "1.1", headers: after),
        since: CachedResponse(since: first, status: 200, httpVersion: "1.1", headers: before), hasSameContent: nil)
    }
    #expect(change(["ETag": #"W/"x-gzip""#], ["ETag": #""x""#]) == .same)
    #expect(change(["Last-Modified": "Monday"], ["Last-Modified": "Tuesday"]) == .changed)
    #expect(change(["Content-Length": "1"], ["Content-Length": "2"]) == .changed)
    #expect(change(["Content-Length": "1"], ["Content-Length": "1"]) == nil)
  }

  @Test func noCredentialIsStored() throws {
    let request = try plan(
      #""url":"http://ann:planted-password@h/?api_key=planted-key","auth":{"bearer":"planted-token"},"#
        + #""headers":{"Cookie":"org=acme-corporation; sid=planted-cookie"}"#
    ).request
    let redactor = CacheRedactor(request, masks: [SecretMask(["planted-secret"])])
    let all = "/acme-corporation/planted-password/planted-key/planted-token/planted-cookie/planted-secret"
    let headers = redactor.headers(["Location": all, "Set-Cookie": "a=b", "X-CSRF-Token": "c", "ETag": "d"])
    #expect(headers == ["Location": "/acme-corporation/…/…/…/…/…", "ETag": "d"])
    let paging = redactor.headers(["X-Next-Page-Token": "2", "Link": "</?page=2&access_token=issued>; rel=next"])
    #expect(paging == ["X-Next-Page-Token": "2", "Link": "</?page=2&access_token=…>; rel=next"])
    #expect(redactor.url("http://ann:pw@h/b?api_key=planted-key") == "http://h/b?api_key=…")
  }

  @Test(arguments: [
    #""cache":{}"#, #""cache":{"store":"s","path":"../a"}"#, #""cache":{"store":"s","since":"today"}"#,
    #""cache":{"store":"s"},"next":"link""#, #""cache":{"store":"s"},"extract":{"change":"h1"}"#,
    #""cache":{"store":"s","offline":true},"method":"POST""#,
    #""cache":{"store":"s","offline":true},"headers":{"Range":"bytes=0-1"}"#,
  ])
  func refusals(_ members: String) {
    #expect(throws: ArgumentError.self) { try plan(#""url":"http://h/","# + members) }
  }

  @Test func aTaskNeedsANodeWithTheStore() throws {
    let outline = try #require(FetchOutline(type: "http", args: try JSONValue.parse(#"{"cache":{"store":"s"}}"#)))
    #expect(outline.stores == ["s"])
  }
}
