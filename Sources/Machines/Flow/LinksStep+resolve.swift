internal import HTML
internal import HTTP
internal import JSON
internal import Substitution

/// Runs the `links` step of a flow (a task that runs a scripted sequence of HTTP requests), which lists the links of an
/// HTML response. `variables.spend` charges the work budget, which limits how much the flow computes without yielding.
extension LinksStep {
  /// The fixed cost of each link, in addition to the cost of its bytes.
  private static let linkCost = 100

  /// Returns the page's distinct HTTP links in document order, as absolute URLs without credentials or fragments.
  func resolve(_ variables: inout Variables) throws(FlowFailure) -> JSONValue {
    guard let page = try variables.find(body), let address = try variables.find(url)?.searchable,
      var base = ParsedURL(address)
    else { throw FlowFailure(.assertion, "no response: \(variables.absenceReason(of: body))") }
    let text = try variables.text(of: page)
    try variables.spendOnCopy(of: text.count)
    // The step's optional `within` field restricts the links to those with this prefix.
    let prefix = try within.map { pieces throws(FlowFailure) in try variables.text(pieces) } ?? ""
    let pageLinks = PageLinks(text)
    // A `<base href>` element overrides the response's URL as the base of relative links.
    if let declared = pageLinks.base.flatMap({ ParsedURL($0, base: base) }) { base = declared }
    var seen = Set<ParsedURL>()
    var links = [String]()
    for link in pageLinks.links {
      try variables.spend(Self.linkCost + link.href.utf8.count + base.bytes.count)
      guard let target = ParsedURL(link.href, base: base)?.withoutFragment.withoutCredentials, target.isHTTP,
        target.bytes.starts(with: prefix.utf8), seen.insert(target).inserted
      else { continue }
      links.append(target.text)
    }
    return .strings(links)
  }
}
