import Fetch
import Flow
import JSON
import Substitution

/// What stands between the braces of a row's template: a column and what is done to its cells.
///
/// `{{First name}}`, `{{3}}`, `{{amount|number}}`. A heading may hold anything, also blanks, dots and `|`.
struct Place: Hashable, Sendable {
  let column: String
  let functions: [TextFunction]
  /// `|json`, which applies after the functions. It is not one of them, because nodes never evaluate it.
  private(set) var parsesJSON = false
  /// `|null`, which nodes never evaluate either.
  private(set) var isNullable = false
  /// It has `|null`, but is only a part of a string, which cannot become null.
  private(set) var isMisplaced = false
  /// It is a request's URL, or begins it: only there does `example.com` get `http://`.
  private(set) var isAddress = false
  /// It is in a name or value of a request's query, so its cell is percent-encoded.
  private(set) var isInQuery = false
  private(set) var syntax: CellSyntax?

  init(_ text: String) {
    var parts = text.split(separator: "|", omittingEmptySubsequences: false)
    var functions: [TextFunction] = []
    while parts.count > 1, functions.count < TextFunction.maxChainLength,
      let name = parts.last.map({ Heading.normal($0.utf8) })
    {
      if let function = TextFunction(rawValue: name) {
        functions.insert(function, at: 0)
      } else if name == "json" {
        parsesJSON = true
      } else if name == "null" {
        isNullable = true
      } else {
        break
      }
      parts.removeLast()
    }
    (column, self.functions) = (Heading.normal(parts.joined(separator: "|").utf8), functions)
  }

  /// The column's place from 1, where it is called by that.
  var number: Int? { column.utf8.allSatisfy { $0 &- 0x30 < 10 } ? Int(column).flatMap { $0 > 0 ? $0 : nil } : nil }

  var isSecret: Bool { column.hasPrefix("$secret.") }

  /// Whether its cell is parsed or encoded after the functions.
  var convertsCell: Bool { isInQuery || parsesJSON || syntax != nil }

  var isRaw: Bool { functions.contains(.raw) }

  /// Without the braces.
  var text: String {
    let conversions = (parsesJSON ? ["json"] : []) + (isNullable ? ["null"] : [])
    return ([column] + functions.map(\.rawValue) + conversions).joined(separator: "|")
  }

  var makesNumber: Bool { functions.contains(.number) }

  /// What a function's name is taken for that there is not: `{{amount|numbr}}`.
  var unknownFunction: String? {
    guard let bar = column.lastIndex(of: "|") else { return nil }
    return String(column[column.index(after: bar)...])
  }

  // MARK: In a template

  /// Passes each row placeholder in the value's strings to `body`, and puts the result between the braces; nil keeps
  /// the placeholder. Secret references are not row placeholders.
  ///
  /// - Parameters:
  ///   - idIsURL: the `id` is read as the URL is.
  static func replaced(
    in value: JSONValue, idIsURL: Bool = false,
    _ body: (Place) throws(TableError) -> String?
  ) throws(TableError) -> JSONValue {
    var writer = JSONWriter()
    let type = value["task"]?.string
    let spot: Spot =
      FetchKind(type: type) == .http ? .http(idIsURL: idIsURL) : FetchKind(type: type) == .flow ? .flow : .elsewhere
    try write(value, at: spot, into: &writer, body)
    return JSONValue(trusted: writer.bytes[...])
  }

  /// The path to the URLs, cookies and form fields of a task's requests.
  private enum Spot: Equatable {
    case http(idIsURL: Bool)
    case flow, httpArguments, url, elsewhere
    case headers, cookies, body, form, parts, field
    case inFlow(FlowPath)

    var isURL: Bool { self == .url || self == .inFlow(.url) }

    private var isRequest: Bool { [.httpArguments, .inFlow(.step), .inFlow(.addedArguments)].contains(self) }

    /// That of an array's elements.
    var element: Spot { [.inFlow(.step), .cookies, .parts, .field].contains(self) ? self : .elsewhere }

    func inside(_ member: String) -> Spot {
      switch (self, member) {
      case (.http, "args"), (.inFlow(.arguments), FlowOverrides.name): .httpArguments
      case (.flow, "args"): .inFlow(.arguments)
      case (.httpArguments, "url"), (.http(idIsURL: true), "id"): .url
      case (_, "headers") where isRequest: .headers
      case (_, "body") where isRequest: .body
      case (_, "form") where isRequest: .form
      case (_, "files") where isRequest: .parts
      case (.headers, _) where member.lowercased() == "cookie": .cookies
      case (.form, _), (.parts, "text"): .field
      case (.inFlow(let path), _): .inFlow(path.inside(member))
      default: .elsewhere
      }
    }
  }

  private static func write(
    _ value: JSONValue, at spot: Spot, into writer: inout JSONWriter,
    _ body: (Place) throws(TableError) -> String?
  ) throws(TableError) {
    switch value.kind {
    case .null, .bool, .number: writer.value(value)
    case .string:
      let text = try replaced(in: Array((value.string ?? "").utf8), at: spot, body)
      writer.string(String(decoding: text, as: UTF8.self))
    case .array:
      try writer.array { array throws(TableError) in
        try value.forEachElement { element throws(TableError) in
          try write(element, at: spot.element, into: &array, body)
        }
      }
    case .object:
      try writer.object { object throws(TableError) in
        try value.forEachMember { key, member throws(TableError) in
          object.key(key.string)
          try write(member, at: spot.inside(key.string), into: &object, body)
        }
      }
    }
  }

  /// As templates are cut everywhere: of three braces the inner two count, and `\{{` is the braces themselves.
  private static func replaced(
    in text: [UInt8], at spot: Spot, _ body: (Place) throws(TableError) -> String?
  ) throws(TableError) -> [UInt8] {
    let (isURL, isJSON) = (spot.isURL, spot == .field && CellSyntax.isJSON(text))
    var result: [UInt8] = []
    // The text so far without its placeholders, whose names may contain `?` or `#`.
    var literal: [UInt8] = []
    var next = 0
    while var start = text[next...].offset(after: "{{") {
      if start - 2 > next, text[start - 3] == UInt8(ascii: "\\") {
        result += text[next..<start]
        literal += text[next..<start]
        next = start
        continue
      }
      while start < text.count, text[start] == UInt8(ascii: "{") { start += 1 }
      guard let end = text[start...].offset(after: "}}") else { break }
      result += text[next..<(start - 2)]
      literal += text[next..<(start - 2)]
      var place = Place(String(decoding: text[start..<(end - 2)], as: UTF8.self))
      place.isAddress = isURL && start == 2 && place.functions.allSatisfy { $0 == .trim || $0 == .raw }
      place.isMisplaced = place.isNullable && (start > 2 || end < text.count)
      place.isInQuery =
        isURL && !place.isRaw
        && isInQuery(after: literal, before: text[end...], baseIsCell: text.starts(with: "{{".utf8))
      if isJSON || spot == .cookies, !place.isRaw {
        place.syntax = isJSON ? CellSyntax(inJSONAfter: literal) : CellSyntax(inCookiesAfter: literal)
      } else if spot == .body, place.functions.last == .url, !place.isRaw {
        place.syntax = CellSyntax(inFormAfter: literal)
      }
      if !place.isSecret, let inside = try body(place) {
        result += "{{\(inside)}}".utf8
      } else {
        result += text[(start - 2)..<end]
      }
      next = end
    }
    return result + text[next...]
  }

  /// False for `?{{query}}`, whose cell holds whole parameters and is encoded already.
  ///
  /// - Parameter baseIsCell: the `?` may come from a cell, as in `{{url}}&q={{term}}`.
  private static func isInQuery(after literal: [UInt8], before rest: ArraySlice<UInt8>, baseIsCell: Bool) -> Bool {
    let (mark, ampersand, equals) = (UInt8(ascii: "?"), UInt8(ascii: "&"), UInt8(ascii: "="))
    guard !literal.contains(UInt8(ascii: "#")),
      let query = literal.firstIndex(of: mark) ?? (baseIsCell ? literal.firstIndex(of: ampersand) : nil)
    else { return false }
    return literal[(literal[query...].lastIndex(of: ampersand) ?? query)...].contains(equals) || rest.first == equals
  }
}

/// Headings as people compare them.
enum Heading {
  /// The index of the heading that equals the name in any letter case; nil unless there is exactly one.
  static func onlyMatch(of name: String, in headings: [String]) -> Int? {
    let name = name.lowercased()
    let matches = headings.indices.filter { headings[$0].lowercased() == name }
    return matches.count == 1 && !name.isEmpty ? matches[0] : nil
  }

  /// Without blanks around it; each run of blanks and line breaks inside is one blank.
  static func normal(_ text: some Collection<UInt8>) -> String {
    var text = String(decoding: text, as: UTF8.self)
    if text.unicodeScalars.first == "\u{feff}" { text.unicodeScalars.removeFirst() }
    return text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
  }
}
