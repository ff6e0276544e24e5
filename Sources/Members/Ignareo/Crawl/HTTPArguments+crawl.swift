internal import Crawl
internal import HTTP
internal import JSON
internal import Net

extension HTTPArguments {
  /// Each request of a crawl inherits the arguments of the first.
  private static let excludedByCrawl: [Name] = [.query, .body, .bodyBase64, .json, .form, .files, .maxRedirects, .next]

  /// The defaults of a crawl, and what it cannot be combined with.
  mutating func configureCrawl(_ members: [(name: String, argument: Argument)]) throws(TaskFailure) {
    func given(_ name: Name) -> Argument? {
      members.first { $0.name == name.rawValue && !$0.argument.value.isNull }?.argument
    }
    if case .seed = crawl {
      if let other = Self.excludedByCrawl.lazy.compactMap(given).first {
        throw other.refused("cannot be combined with crawl")
      }
      if let method = given(.method), request.method != "GET" { throw method.refused("must be GET in a crawl") }
      if let follows = given(.followRedirects) {
        throw follows.refused("cannot be combined with crawl, whose redirects are tasks")
      }
      if let argument = given(.save), let path = save?.path, !path.isEmpty, !path.hasSuffix("/") {
        throw argument.refused("needs a directory in a crawl: end the path with /")
      }
      for (key, field) in try given(.extract)?.members() ?? [] {
        guard case let name = String(key.prefix { $0 != "[" }), CrawlTask.valueNames.contains(name) else { continue }
        throw field.refused("collides with another field of the value; use a name such as page_\(name)")
      }
    }
    request.followsRedirects = false
    if given(.want) == nil { wants = .status }
    if given(.expectStatus) == nil { expected = .crawled }
    if given(.maxBodyBytes) == nil, save == nil { request.maxBodyBytes = CrawlLimits.pageBytes }
    if !request.headers.contains("user-agent") { request.headers.add("User-Agent", CrawlTask.userAgent) }
  }

  /// The headers that stay with the start URLs' origins. Any name may hold a key, so that is nearly all.
  var privateHeaders: [String] {
    let shared = ["user-agent", "accept-encoding"] + (request.proxy == nil ? [] : ["proxy-authorization"])
    return request.headers.all.map(\.name).filter { !shared.contains($0.lowercased()) }
  }

  mutating func dropCredentials() {
    for name in privateHeaders { request.headers.remove(name) }
    (request.digest, request.clientCertificate, oauth2) = (nil, nil, nil)
  }

  mutating func retarget(_ url: String) throws(TaskFailure) {
    let target = try URLTarget(Argument(.string(url), at: "/url"))
    (request.url, host) = (target.url, target.host)
  }
}
