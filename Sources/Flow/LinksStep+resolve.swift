internal import HTML
internal import HTTP
internal import JSON
internal import Substitution

extension LinksStep {
  /// For each link, beside its bytes.
  private static let linkWork = 100

  /// The page's HTTP links in order: absolute, without credentials or fragment, each once.
  func resolve(_ variables: inout Variables) throws(FlowFailure) -> JSONValue {
    guard let page = try variables.find(body), let address = try variables.find(url)?.searchable,
      var base = try? WrittenURL(address)
    else { throw FlowFailure(.assertion, "there is no response: \(variables.absence(of: body))") }
    let text = try variables.text(of: page)
    try variables.spendOnCopy(of: text.count)
    let prefix = try within.map { pieces throws(FlowFailure) in try variables.text(pieces) } ?? ""
    let found = PageLinks(text)
    if let declared = found.base.flatMap({ try? base.following($0.utf8) }) { base = declared }
    var (seen, links) = (Set<[UInt8]>(), [String]())
    for link in found.links {
      try variables.spend(Self.linkWork + link.href.utf8.count + base.rest.count + base.host.count)
      guard let target = (try? base.following(link.href.utf8)).map(Self.normalized), target.starts(with: prefix.utf8),
        seen.insert(target).inserted
      else { continue }
      links.append(String(decoding: target, as: UTF8.self))
    }
    return .strings(links)
  }

  private static func normalized(_ url: WrittenURL) -> [UInt8] {
    var text = "\(url.scheme)://\(String(decoding: url.host, as: UTF8.self).lowercased())"
    if let port = url.port, port != (url.scheme == "https" ? 443 : 80) { text += ":\(port)" }
    if url.rest.first != UInt8(ascii: "/") { text += "/" }
    return text.utf8 + url.rest.prefix { $0 != UInt8(ascii: "#") }
  }
}
