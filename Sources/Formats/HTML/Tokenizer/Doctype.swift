/// A parsed `<!DOCTYPE>`. It determines whether the document is parsed in quirks mode. The only effect of that mode on
/// parsing is that a `table` start tag does not close an open `p`.
struct Doctype {
  private(set) var name: String?
  private(set) var publicID: String?
  private(set) var systemID: String?
  /// The HTML Standard's force-quirks flag, which is set if the doctype is malformed.
  private(set) var forcesQuirks = true

  /// The public identifier prefixes that trigger quirks mode, separated by `|`. The HTML Standard lists a prefix for
  /// each DTD. This list merges related entries into their common prefix, such as `-//ietf//dtd html`. That is safe
  /// because no other identifier in use starts with one of the merged prefixes.
  private static let quirksModePrefixes = """
    +//silmaril//|-//as//|-//advasoft ltd//|-//ietf//dtd html|-//metrius//|-//microsoft//dtd internet explorer|\
    -//netscape comm. corp.//|-//o'reilly and associates//|-//sq//|-//softquad|-//spyglass//|\
    -//sun microsystems corp.//|-//w3c//dtd html 3|-//w3c//dtd html 4.0 frameset//|\
    -//w3c//dtd html 4.0 transitional//|-//w3c//dtd html experimental|-//w3c//dtd w3 html//|-//w3o//|-//webtechs//|\
    -/w3c/dtd html 4.0 transitional/en
    """

  /// Parses `token`, the text after `<!DOCTYPE`, including the closing `>` if there is one.
  init(_ token: Bytes) {
    let isClosed = token.last == UInt8(ascii: ">")
    let source = token.part(0..<token.count - (isClosed ? 1 : 0))
    let start = source.skipSpaces(from: 0)
    guard start < source.count else { return }
    var index = source[start...].firstIndex(where: \.isSpace) ?? source.count
    name = String(decoding: source.part(start..<index).normalizedName, as: UTF8.self)
    index = source.skipSpaces(from: index)
    if index < source.count {
      let isPublic = source.has(word: "public", at: index)
      guard isPublic || source.has(word: "system", at: index) else { return }
      index = source.skipSpaces(from: index + 6)
      if isPublic, !Self.readQuoted(source, at: &index, into: &publicID) { return }
      if !isPublic || index < source.count, !Self.readQuoted(source, at: &index, into: &systemID) { return }
    }
    forcesQuirks = !isClosed && index == source.count
  }

  /// Whether the doctype selects quirks mode (HTML Standard, "the 'initial' insertion mode").
  var isQuirks: Bool {
    if publicID == nil, systemID == nil { return forcesQuirks || name != "html" }
    let id = publicID?.lowercased() ?? ""
    let needsSystemID = ["frameset", "transitional"].contains { id.hasPrefix("-//w3c//dtd html 4.01 \($0)//") }
    return forcesQuirks || name != "html" || id == "html" || (needsSystemID && systemID == nil)
      || systemID?.lowercased() == "http://www.ibm.com/data/dtd/v11/ibmxhtml1-transitional.dtd"
      || Self.quirksModePrefixes.utf8.split(separator: UInt8(ascii: "|")).contains { id.utf8.starts(with: $0) }
  }

  /// Reads a quoted identifier. Returns false if the opening or closing quote is missing.
  private static func readQuoted(_ source: Bytes, at index: inout Int, into value: inout String?) -> Bool {
    guard source.has("\"", at: index) || source.has("'", at: index) else { return false }
    let end = source.find(Unicode.Scalar(source[index]), from: index + 1)
    value = TextDecoder.raw.string(source.part(index + 1..<end))
    index = source.skipSpaces(from: end + 1)
    return end < source.count
  }
}
