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
      var base = ParsedURL(address)
    else { throw FlowFailure(.assertion, "no response: \(variables.absence(of: body))") }
    let text = try variables.text(of: page)
    try variables.spendOnCopy(of: text.count)
    let prefix = try within.map { pieces throws(FlowFailure) in try variables.text(pieces) } ?? ""
    let found = PageLinks(text)
    if let declared = found.base.flatMap({ ParsedURL($0, base: base) }) { base = declared }
    var (seen, links) = (Set<ParsedURL>(), [String]())
    for link in found.links {
      try variables.spend(Self.linkWork + link.href.utf8.count + base.bytes.count)
      guard let target = ParsedURL(link.href, base: base)?.withoutFragment.withoutCredentials, target.isHTTP,
        target.bytes.starts(with: prefix.utf8), seen.insert(target).inserted
      else { continue }
      links.append(target.text)
    }
    return .strings(links)
  }
}
