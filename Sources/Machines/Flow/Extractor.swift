internal import HTML
internal import HTTP
internal import JSON
internal import Pattern
internal import Substitution

/// Runs the `extract` steps of a flow (a task that runs a scripted sequence of HTTP requests). Each extraction sets a
/// variable by a JSON pointer, regular expression or CSS selector. Consecutive steps share the parsed page.
///
/// `variables.spend` charges the flow's work budget, which limits how much the flow computes without yielding.
struct Extractor {
  /// The fixed cost of each match, in addition to the cost of copying its bytes.
  private static let matchCost = 20

  /// The most recently parsed page. `trees` holds its DOM.
  private var parsed: (text: [UInt8], isXML: Bool, trees: PageTrees)?

  mutating func extract(_ extraction: Extraction, _ variables: inout Variables) throws(FlowFailure) {
    let name = extraction.name
    let reference = extraction.reference
    guard let found = try variables.find(reference) else {
      throw FlowFailure(
        .assertion, "no value at \(reference.text) for '\(name)': \(variables.absenceReason(of: reference))")
    }
    let source = variables.provenance(of: reference.name)
    guard let search = extraction.search else {
      return try variables.set(name, to: try variables.copy(of: found), from: source)
    }
    let text = try variables.text(of: found)
    // Ask for one match more than the maximum, to detect that there are too many.
    let limit = extraction.takesAll ? FlowLimits.maxElements + 1 : 1
    let matches: [String]
    // True if each match is JSON text instead of a plain string.
    var areJSON = false
    let description: (kind: String, text: String)
    switch search {
    case .regex(let pattern):
      matches = try Self.matches(of: pattern, in: text, limit, &variables)
      description = ("regex", pattern.text)
    case .css(let selector, let written, let page):
      let url = try page.flatMap { page throws(FlowFailure) in try variables.find(page)?.searchable }
      let isXML = PageTrees.isXML(text, mediaType: variables.responseSummary(ofBody: reference)?.mediaType)
      matches = try self.matches(of: selector, in: text, isXML: isXML, at: url, limit, &variables)
      description = ("selector", written)
      areJSON = selector.yieldsJSON
    }
    guard matches.count <= FlowLimits.maxElements else {
      throw FlowFailure(.tooLarge, "'\(name)' has more than \(FlowLimits.maxElements) matches")
    }
    if extraction.takesAll {
      let list =
        areJSON ? JSONValue(trusted: ArraySlice("[\(matches.joined(separator: ","))]".utf8)) : .strings(matches)
      return try variables.set(name, to: list, from: source)
    }
    guard let first = matches.first else {
      throw FlowFailure(
        .assertion,
        "the \(description.kind) for '\(name)' finds nothing in \(reference.text), "
          + "\(variables.describeSearchedText(of: reference, text)): \(description.text)")
    }
    try variables.set(name, to: areJSON ? JSONValue(trusted: ArraySlice(first.utf8)) : .string(first), from: source)
  }

  private static func matches(
    of pattern: Pattern, in text: [UInt8], _ limit: Int, _ variables: inout Variables
  ) throws(FlowFailure) -> [String] {
    var matches = [String]()
    var start = 0
    while matches.count < limit, start <= text.count,
      let match = try variables.search(pattern, in: text, from: start, groups: 1), let whole = match.groups[0]
    {
      // The result is the first capture group, or the whole match (group 0) if the pattern has no groups.
      if let range = match.groups.last ?? nil {
        try variables.spendOnCopy(of: range.count)
        matches.append(String(decoding: text[range], as: UTF8.self))
      }
      guard limit > 1 else { break }
      try variables.spend(matchCost)
      start = whole.upperBound
      guard whole.isEmpty else { continue }
      // Advance by one character, or the same empty match would be found forever.
      repeat { start += 1 } while start < text.count && UTF8.isContinuation(text[start])
    }
    return matches
  }

  private mutating func matches(
    of selector: Selector, in text: [UInt8], isXML: Bool, at url: [UInt8]?, _ limit: Int, _ variables: inout Variables
  ) throws(FlowFailure) -> [String] {
    var trees: PageTrees
    if let parsed, parsed.text == text, parsed.isXML == isXML {
      trees = parsed.trees
    } else {
      try variables.spend(text.count)
      let xml = isXML ? try? HTMLDocument(xml: text) : nil
      trees = xml.map { PageTrees(xml: $0, source: text) } ?? PageTrees(html: HTMLDocument(text))
    }
    defer { parsed = (text, isXML, trees) }
    let base = url.map { BaseURL(page: String(decoding: $0, as: UTF8.self), baseHref: trees.primary.baseReference) }
    // The closure makes the URLs that a selector's `::url()` yields absolute.
    let found = trees.values(of: selector, limit: limit, work: &variables.workLeft) {
      base?.resolve($0, under: $1) ?? $0
    }
    guard let matches = found else {
      throw FlowFailure(.tooLarge, "the selector takes too long on this page of \(text.count) bytes; simplify it")
    }
    try variables.spendOnCopy(of: matches.reduce(0) { $0 + $1.utf8.count })
    return matches
  }
}

extension JSONValue {
  static func strings(_ texts: [String]) -> JSONValue {
    var writer = JSONWriter()
    writer.array { list in for text in texts { list.string(text) } }
    return JSONValue(trusted: writer.bytes[...])
  }
}
