@testable import HTTP

/// Fuzzes the URL parser. The input is a link, a line break, and a base URL. A serialized URL must parse to the same
/// URL, and the fast paths must agree with the full parser.
func fuzzURLs(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let lines = input(start, count).split(separator: 10, maxSplits: 1, omittingEmptySubsequences: false)
  let link = Array(lines[0])
  let baseText = Array(lines.last ?? [])
  let base = ParsedURL(baseText)
  let url = ParsedURL(link, base: base)
  require(isSame(url, try? URLParser.parseInFull(link[...], base: base, dialect: .standard)), "the fast path differs")
  if let url {
    require(url.bytes.allSatisfy { (0x20..<0x7f).contains($0) }, "a serialization is not printable ASCII")
    require(isSame(url, ParsedURL(url.bytes)), "\(url) changes when it is parsed again")
    require(!url.isHTTP || isSame(url, try? ParsedURL(request: url.bytes)), "the client changes the link \(url)")
    let bare = url.withoutFragment.withoutCredentials
    require(isSame(bare, ParsedURL(bare.bytes)) && bare.origin == url.origin, "removing a part damages \(url)")
  }
  guard let request = try? ParsedURL(request: baseText) else { return 0 }
  require(
    isSame(request, try? ParsedURL(request: request.bytes)) || request.bytes.last ?? 0 >= 0x80, "\(request) changes")
  require(URLAuthority(ofURL: request.bytes[...])?.host == request.hostBytes, "the splitter finds another host")
  if let target = try? request.resolvingRedirect(link) {
    require(target.isHTTP && (!target.hasCredentials || link.contains(0x40)), "a redirect leads to \(target)")
  }
  return 0
}

private func isSame(_ left: ParsedURL?, _ right: ParsedURL?) -> Bool {
  left == right && left?.hostBytes == right?.hostBytes && left?.port == right?.port
    && left?.pathBytes == right?.pathBytes && left?.queryBytes == right?.queryBytes
}
