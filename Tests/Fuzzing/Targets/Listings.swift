import HTTP
import JSON
import Messages
import Pagination

/// Fuzzes pagination. The input's first line is the task argument `next`, which configures pagination. Each further
/// line is a page's body, optionally followed by a tab and its `Content-Range`. Every page must fail, end the listing,
/// or add a task for the next page.
func fuzzListings(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let lines = input(start, count).split(separator: 0x0a).map(Array.init)
  guard var next = try? JSONValue.parse(lines.first ?? []), next.kind == .object else { return 0 }
  for line in lines.dropFirst() {
    let body = Array(line.prefix { $0 != 0x09 })
    let range = String(decoding: line.dropFirst(body.count + 1), as: UTF8.self)
    var headers = HTTPHeaders()
    if HTTPHeaders.isValidValue(range) { headers.add("Content-Range", range) }
    guard let paginator = try? Paginator(NextArgument(next), first: PageRequest(url: "http://a/")) else { break }
    let response = PageResponse(
      status: 200, url: paginator.request.url, headers: headers, body: body, document: try? JSONValue.parse(body))
    let outcome = paginator.outcome(of: response, listing: 1) { _ in false }
    require(
      outcome.failure != nil || outcome.end != nil || outcome.nextPageTask != nil, "a listing ends without a reason")
    guard let state = outcome.nextPageTask?.json["args"]?["next"]?["state"] else { break }
    require(outcome.failure == nil, "a failed page adds another")
    next = next.setting("state", to: state)
  }
  return 0
}
