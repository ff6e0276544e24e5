import Clockwork
import Fetch
import HTTP

/// Fuzzes the file format of the response cache. The input follows a valid first line, which holds the checksum. A
/// decoded entry must survive a round trip, and no body may be longer than its recorded size. Storing a response must
/// not replace the job's baseline (the cached version against which that job reports changes).
func fuzzCacheEntries(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  _ = CacheFormat.decode(bytes)
  guard let entry = CacheFormat.decode(CacheFormat.firstLine(before: [bytes[...]]) + bytes) else { return 0 }
  func checkRoundTrip(_ entry: CacheEntry) {
    require(
      CacheFormat.decode(Array(CacheFormat.encode(entry).joined())) == entry, "an entry changes when it is stored")
  }
  checkRoundTrip(entry)
  for version in entry.versions {
    require(version.body.count <= version.response.bodyBytes, "a body is longer than its response")
    var request = HTTPHeaders()
    version.response.validators?.add(to: &request)
    require(request.all.allSatisfy { HTTPHeaders.isValidValue($0.value) }, "a validator forges a header")
    let change = PageChange(of: version.response, since: entry.current.response, hasSameContent: nil)
    require(change != .removed || version.response.kind == .missing, "a removal without a 404 or 410")
    require(version.sources.ids.count <= SourceList.capacity, "a version has too many sources")
    if let confirmed = entry.confirming(version.response, by: "new") { checkRoundTrip(confirmed) }
    guard let updated = entry.adding(version) else { continue }
    checkRoundTrip(updated)
    let since = version.response.since
    require(
      updated.baseline(forJobSince: since)?.response.since == entry.baseline(forJobSince: since)?.response.since,
      "a job has replaced its own baseline")
  }
  return 0
}
