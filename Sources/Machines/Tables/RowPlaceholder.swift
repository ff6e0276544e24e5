import Fetch
import Flow
import JSON
import Substitution

/// A placeholder in a task template that is filled from each row of a table: a column, and the functions that are
/// applied to its cell.
///
/// Examples are `{{First name}}`, `{{3}}` and `{{amount|number}}`. A heading may contain any characters, including
/// spaces, dots and `|`.
struct RowPlaceholder: Hashable, Sendable {
  let column: String
  let functions: [TextFunction]
  /// Whether the placeholder has `|json`, which parses the cell as JSON after `functions`. It is not a `TextFunction`,
  /// because those are shared with the templates that nodes evaluate, and `|json` exists only for rows.
  private(set) var parsesJSON = false
  /// Whether the placeholder has `|null`, which turns an empty cell into `null`. It too exists only for rows.
  private(set) var isNullable = false
  /// Whether the placeholder has `|null` but is only part of a string, which cannot become `null`.
  private(set) var hasMisplacedNull = false
  /// Whether the placeholder starts a request's URL. Only there is `http://` added to a cell such as `example.com`.
  private(set) var startsURL = false
  /// Whether the placeholder is in the name or value of a query parameter, so that its cell is percent-encoded.
  private(set) var isInQuery = false
  /// The surrounding syntax, such as a cookie or embedded JSON, for which the cell must be escaped.
  private(set) var syntax: CellSyntax?

  init(_ text: String) {
    var parts = text.split(separator: "|", omittingEmptySubsequences: false)
    var functions: [TextFunction] = []
    // Take function names off the end. The remainder is the column name, which may itself contain `|`.
    while parts.count > 1, functions.count < TextFunction.maxChainLength,
      let name = parts.last.map({ Heading.normalized($0.utf8) })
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
    column = Heading.normalized(parts.joined(separator: "|").utf8)
    self.functions = functions
  }

  /// The 1-based column number, if the placeholder refers to its column by number.
  var number: Int? { column.utf8.allSatisfy { $0 &- 0x30 < 10 } ? Int(column).flatMap { $0 > 0 ? $0 : nil } : nil }

  /// Whether this is a reference to a secret, `{{$secret.NAME}}`, which is not filled from the row.
  var isSecret: Bool { column.hasPrefix("$secret.") }

  /// Whether its cell is parsed as JSON, percent-encoded or escaped after `functions` are applied.
  var convertsCell: Bool { isInQuery || parsesJSON || syntax != nil }

  /// Whether it has `|raw`, which turns off the automatic percent-encoding and escaping of its cell.
  var isRaw: Bool { functions.contains(.raw) }

  /// The placeholder's text without the braces.
  var text: String {
    let conversions = (parsesJSON ? ["json"] : []) + (isNullable ? ["null"] : [])
    return ([column] + functions.map(\.rawValue) + conversions).joined(separator: "|")
  }

  var makesNumber: Bool { functions.contains(.number) }

  /// The text after the last `|` in `column`, which may be a misspelled function name, as in `{{amount|numbr}}`.
  var unknownFunction: String? {
    guard let bar = column.lastIndex(of: "|") else { return nil }
    return String(column[column.index(after: bar)...])
  }

  // MARK: In a template

  /// Passes each row placeholder in the value's strings to `body`, and puts the result between the braces. If `body`
  /// returns nil, the placeholder is unchanged. Secret references (`{{$secret.NAME}}`) are skipped.
  ///
  /// - Parameter idIsURL: whether placeholders in the task's `id` are treated like those in its URL.
  static func replaced(
    in value: JSONValue, idIsURL: Bool = false,
    _ body: (RowPlaceholder) throws(TableError) -> String?
  ) throws(TableError) -> JSONValue {
    var writer = JSONWriter()
    let type = value["task"]?.string
    let position: Position =
      FetchKind(type: type) == .http ? .http(idIsURL: idIsURL) : FetchKind(type: type) == .flow ? .flow : .elsewhere
    try write(value, at: position, into: &writer, body)
    return JSONValue(trusted: writer.bytes[...])
  }

  /// A position in a task's JSON, tracked to recognize the URLs, cookies and form fields of its requests. A flow is a
  /// task that makes several requests, called steps.
  private enum Position: Equatable {
    /// The top level of an HTTP task.
    case http(idIsURL: Bool)
    /// The top level of a flow, the arguments of an HTTP request, its URL, and any position that needs no special
    /// handling.
    case flow, httpArguments, url, elsewhere
    /// A request's headers, `Cookie` header, body, form and multipart `files`, and the text of one form field or part.
    case headers, cookies, body, form, parts, field
    /// A position within a flow's `args`.
    case inFlow(FlowPath)

    var isURL: Bool { self == .url || self == .inFlow(.url) }

    private var isRequest: Bool { [.httpArguments, .inFlow(.step), .inFlow(.addedArguments)].contains(self) }

    /// The position of the elements of an array at this position.
    var element: Position { [.inFlow(.step), .cookies, .parts, .field].contains(self) ? self : .elsewhere }

    /// The position of a member of the object at this position.
    func inside(_ member: String) -> Position {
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

  /// Copies a JSON value to `writer` recursively, replacing the placeholders in its strings.
  private static func write(
    _ value: JSONValue, at position: Position, into writer: inout JSONWriter,
    _ body: (RowPlaceholder) throws(TableError) -> String?
  ) throws(TableError) {
    switch value.kind {
    case .null, .bool, .number: writer.value(value)
    case .string:
      let text = try replaced(in: Array((value.string ?? "").utf8), at: position, body)
      writer.string(String(decoding: text, as: UTF8.self))
    case .array:
      try writer.array { array throws(TableError) in
        try value.forEachElement { element throws(TableError) in
          try write(element, at: position.element, into: &array, body)
        }
      }
    case .object:
      try writer.object { object throws(TableError) in
        try value.forEachMember { key, member throws(TableError) in
          object.key(key.string)
          try write(member, at: position.inside(key.string), into: &object, body)
        }
      }
    }
  }

  /// Replaces the placeholders in one string. As in all templates, the inner two of three braces open a placeholder,
  /// and `\{{` is literal braces.
  private static func replaced(
    in text: [UInt8], at position: Position, _ body: (RowPlaceholder) throws(TableError) -> String?
  ) throws(TableError) -> [UInt8] {
    let isURL = position.isURL
    let isJSON = position == .field && CellSyntax.isJSON(text)
    var result: [UInt8] = []
    // The text so far without its placeholders, whose names may contain `?` or `#`.
    var literal: [UInt8] = []
    var next = 0
    // `start` is the offset just after `{{`, and `end` is the offset just after `}}`.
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
      var placeholder = RowPlaceholder(String(decoding: text[start..<(end - 2)], as: UTF8.self))
      // `start == 2` means that the placeholder begins the string, and `end == text.count` that it ends the string.
      placeholder.startsURL = isURL && start == 2 && placeholder.functions.allSatisfy { $0 == .trim || $0 == .raw }
      placeholder.hasMisplacedNull = placeholder.isNullable && (start > 2 || end < text.count)
      placeholder.isInQuery =
        isURL && !placeholder.isRaw
        && isInQuery(after: literal, before: text[end...], baseIsCell: text.starts(with: "{{".utf8))
      if isJSON || position == .cookies, !placeholder.isRaw {
        placeholder.syntax = isJSON ? CellSyntax(inJSONAfter: literal) : CellSyntax(inCookiesAfter: literal)
      } else if position == .body, placeholder.functions.last == .url, !placeholder.isRaw {
        placeholder.syntax = CellSyntax(inFormAfter: literal)
      }
      if !placeholder.isSecret, let inside = try body(placeholder) {
        result += "{{\(inside)}}".utf8
      } else {
        result += text[(start - 2)..<end]
      }
      next = end
    }
    return result + text[next...]
  }

  /// Whether a placeholder is in the name or value of a query parameter. False for `?{{query}}`, whose cell holds
  /// complete parameters that are already encoded.
  ///
  /// - Parameter baseIsCell: whether the `?` may come from a cell, as in `{{url}}&q={{term}}`.
  private static func isInQuery(after literal: [UInt8], before remainder: ArraySlice<UInt8>, baseIsCell: Bool) -> Bool {
    let mark = UInt8(ascii: "?")
    let ampersand = UInt8(ascii: "&")
    let equals = UInt8(ascii: "=")
    guard !literal.contains(UInt8(ascii: "#")),
      let query = literal.firstIndex(of: mark) ?? (baseIsCell ? literal.firstIndex(of: ampersand) : nil)
    else { return false }
    // The current parameter must have an `=`, either before the placeholder or directly after it.
    return literal[(literal[query...].lastIndex(of: ampersand) ?? query)...].contains(equals)
      || remainder.first == equals
  }
}

/// Normalizes and compares column headings.
enum Heading {
  /// The index of the heading that equals the name in any letter case; nil unless there is exactly one.
  static func onlyMatch(of name: String, in headings: [String]) -> Int? {
    let name = name.lowercased()
    let matches = headings.indices.filter { headings[$0].lowercased() == name }
    return matches.count == 1 && !name.isEmpty ? matches[0] : nil
  }

  /// Trims the text and collapses each inner run of whitespace, including line breaks, to one space.
  static func normalized(_ text: some Collection<UInt8>) -> String {
    var text = String(decoding: text, as: UTF8.self)
    if text.unicodeScalars.first == "\u{feff}" { text.unicodeScalars.removeFirst() }
    return text.split(whereSeparator: \.isWhitespace).joined(separator: " ")
  }
}
