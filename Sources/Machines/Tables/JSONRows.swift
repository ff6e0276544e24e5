import JSON

/// An incremental parser for rows in JSON: either one value per line (NDJSON), or one array (a "document") of all rows.
struct JSONRows: Sendable {
  private enum Form { case lines, document }

  private let form: Form
  /// The incomplete current line, or all of the document that has been read so far.
  private var buffer: [UInt8] = []
  /// Iterates over a document's rows; nil until the input has ended.
  private var elements: JSONElements?
  private var line = 1
  private var lineCounter = LineCounter()
  /// The line on which the latest row begins.
  private(set) var rowLine = 1
  /// The latest row's number in a document, from 1.
  private(set) var rowNumber = 0
  /// The reason why the latest line is not valid JSON, in which case its row is `null`.
  private(set) var problem: String?

  /// Whether the rows are the elements of one JSON array.
  var isDocument: Bool { form == .document }

  /// For a file that is known to have one value on each line.
  init() { form = .lines }

  /// Detects whether the file is NDJSON or a document.
  ///
  /// - Parameters:
  ///   - head: the beginning of the file.
  ///   - width: the highest column number that the task template uses, such as 3 for `{{3}}`.
  init(_ head: ArraySlice<UInt8>, width: Int = 0) {
    let text = head.drop { Whitespace.isSpaceOrControl($0) }
    let line = text.prefix { $0 != 0x0a }
    guard text.first == UInt8(ascii: "[") else {
      form = .lines
      return
    }
    // A file that starts with `[` is either one array of all rows, or NDJSON whose rows are arrays of cells. It is
    // NDJSON if the first line is a complete array that does not start with an object, and other lines follow. If no
    // line follows, the array is a single row only if the template uses exactly that many columns, as `{{1}}` and
    // `{{2}}` do for `["a","b"]`.
    let cells = (try? JSONValue.parse(line))?.elements
    let isAlone = text[line.endIndex...].allSatisfy(Whitespace.isSpaceOrControl)
    let first = cells?.first?.kind
    let isOneRow = width > 1 && cells?.count == width && first != .array
    form = cells != nil && first != .object && (!isAlone || isOneRow) ? .lines : .document
  }

  /// Whether a file without a template holds URLs and not tasks: an array of strings, or objects with a URL member.
  static func holdsURLs(_ head: ArraySlice<UInt8>) -> Bool {
    let text = head.drop { Whitespace.isSpaceOrControl($0) }
    var elements = JSONElements(text.first == UInt8(ascii: "[") ? Array(text) : [])
    guard let first = (try? elements.next()) ?? (try? JSONValue.parse(text.prefix { $0 != 0x0a })) else { return false }
    return first.kind == .string && elements.isArray
      || first["task"] == nil && first["tasks"] == nil
        && first.members?.contains { Columns.namesURL($0.key.string) } == true
  }

  /// Returns the next row and advances the offset `next`, or returns nil when `text` is consumed.
  mutating func next(in text: ArraySlice<UInt8>, at next: inout Int) throws(TableError) -> JSONValue? {
    while next < text.endIndex {
      let remaining = text[next...]
      guard form == .lines, let end = remaining.firstIndex(of: 0x0a) else {
        buffer += remaining
        next = text.endIndex
        let limit = form == .lines ? TableLimits.maxRowBytes : TableLimits.maxDocumentBytes
        guard buffer.count <= limit else {
          throw TableError(
            line: line, "\(form == .lines ? "a row" : "a JSON array") must not exceed \(limit >> 20) MiB")
        }
        return nil
      }
      buffer += remaining[..<end]
      next = end + 1
      if let row = endLine() { return row }
    }
    return nil
  }

  /// Call repeatedly after the input ends. Returns the row after the last line break, or the document's next row.
  mutating func end() throws(TableError) -> JSONValue? {
    if form == .lines { return endLine() }
    if elements == nil { elements = JSONElements(buffer) }
    do throws(JSONError) {
      guard let row = try elements?.next() else { return nil }
      rowLine = lineCounter.line(at: row.bytes.startIndex, in: buffer)
      rowNumber = rowNumber + 1
      return row
    } catch {
      throw TableError(.content, "\(error.position(in: buffer)): \(error.message)")
    }
  }

  /// Parses the buffered line. Returns nil for a blank line, and JSON `null` for an invalid one, which sets `problem`.
  private mutating func endLine() -> JSONValue? {
    defer {
      buffer = []
      line += 1
    }
    guard !buffer.allSatisfy(Whitespace.isSpaceOrControl) else { return nil }
    rowLine = line
    problem = nil
    do throws(JSONError) { return try JSONValue.parse(buffer) } catch {
      problem = "\(error.message) (column \(error.position(in: buffer).column)); each line must be one JSON value"
      return .null
    }
  }
}

extension JSONValue {
  /// Returns a cell of a JSON row: the member called `name`, a nested member (`user.name`), or the member or element at
  /// the 1-based position `number`.
  func cell(_ name: String, number: Int?, ignoresCase: Bool = true) -> JSONValue? {
    if kind == .object {
      if let member = self[name] { return member }
      let parts = name.utf8.contains(UInt8(ascii: ".")) ? name.split(separator: ".").map(String.init) : []
      if parts.count > 1, let part = at(JSONPointer(tokens: parts)) { return part }
      if number == nil, ignoresCase, let members {
        return Heading.onlyMatch(of: name, in: members.map(\.key.string)).map { members[$0].value }
      }
      return number.flatMap { number in members.flatMap { number <= $0.count ? $0[number - 1].value : nil } }
    }
    // A scalar row has one column, with the same names as in a text file: `1`, `url` or `line`.
    if kind != .array { return number == 1 || name == "url" || name == "line" ? self : nil }
    return number.flatMap { number in elements.flatMap { number <= $0.count ? $0[number - 1] : nil } }
  }
}
