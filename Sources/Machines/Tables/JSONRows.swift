import JSON

/// Takes rows of JSON apart: an object or a list a line, or all of them in one list.
struct JSONRows: Sendable {
  private enum Form { case lines, document }

  private let form: Form
  /// A line that has not ended, or the document.
  private var held: [UInt8] = []
  private var elements: JSONElements?
  private var line = 1
  private var lineCounter = LineCounter()
  /// The line on which the latest row begins.
  private(set) var rowLine = 1
  /// The latest row's number in a document, from 1.
  private(set) var rowNumber = 0
  /// Why the latest line is not JSON. Its row is null then.
  private(set) var problem: String?

  /// Whether the rows are one list.
  var isDocument: Bool { form == .document }

  /// For a file that is known to have one value on each line.
  init() { form = .lines }

  /// - Parameters:
  ///   - head: the file's beginning.
  ///   - width: the highest column number in the template.
  init(_ head: ArraySlice<UInt8>, width: Int = 0) {
    let text = head.drop { Blank.isPlain($0) }
    let line = text.prefix { $0 != 0x0a }
    guard text.first == UInt8(ascii: "[") else {
      form = .lines
      return
    }
    // An array is a row if other lines follow it. Alone it is the list of rows, unless the template takes all of its
    // elements as cells.
    let cells = (try? JSONValue.parse(line))?.elements
    let isAlone = text[line.endIndex...].allSatisfy(Blank.isPlain)
    let first = cells?.first?.kind
    let isOneRow = width > 1 && cells?.count == width && first != .array
    form = cells != nil && first != .object && (!isAlone || isOneRow) ? .lines : .document
  }

  /// Whether a file without a template holds URLs and not tasks: a list of strings, or rows with a URL column.
  static func holdsURLs(_ head: ArraySlice<UInt8>) -> Bool {
    let text = head.drop { Blank.isPlain($0) }
    var elements = JSONElements(text.first == UInt8(ascii: "[") ? Array(text) : [])
    guard let first = (try? elements.next()) ?? (try? JSONValue.parse(text.prefix { $0 != 0x0a })) else { return false }
    return first.kind == .string && elements.isArray
      || first["task"] == nil && first["tasks"] == nil
        && first.members?.contains { Columns.namesURL($0.key.string) } == true
  }

  /// - Returns: nil when all of the text is used.
  mutating func next(in text: ArraySlice<UInt8>, at next: inout Int) throws(TableError) -> JSONValue? {
    while next < text.endIndex {
      let rest = text[next...]
      guard form == .lines, let end = rest.firstIndex(of: 0x0a) else {
        held += rest
        next = text.endIndex
        let limit = form == .lines ? TableLimits.rowBytes : TableLimits.documentBytes
        guard held.count <= limit else {
          throw TableError(
            line: line, "\(form == .lines ? "a row" : "a JSON array") must not exceed \(limit >> 20) MiB")
        }
        return nil
      }
      held += rest[..<end]
      next = end + 1
      if let row = endLine() { return row }
    }
    return nil
  }

  /// What follows the last line break, or the document's next row.
  mutating func end() throws(TableError) -> JSONValue? {
    if form == .lines { return endLine() }
    if elements == nil { elements = JSONElements(held) }
    do throws(JSONError) {
      guard let row = try elements?.next() else { return nil }
      (rowLine, rowNumber) = (lineCounter.line(at: row.bytes.startIndex, in: held), rowNumber + 1)
      return row
    } catch {
      throw TableError(.content, "\(error.position(in: held)): \(error.message)")
    }
  }

  private mutating func endLine() -> JSONValue? {
    defer {
      held = []
      line += 1
    }
    guard !held.allSatisfy(Blank.isPlain) else { return nil }
    (rowLine, problem) = (line, nil)
    do throws(JSONError) { return try JSONValue.parse(held) } catch {
      problem = "\(error.message) (column \(error.position(in: held).column)); each line must be one JSON value"
      return .null
    }
  }
}

extension JSONValue {
  /// What a column's name means in a row of JSON: a member of that name, a part of one (`user.name`), or the place.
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
    // A list of strings has one column, by any of the names that a text file's has.
    if kind != .array { return number == 1 || name == "url" || name == "line" ? self : nil }
    return number.flatMap { number in elements.flatMap { number <= $0.count ? $0[number - 1] : nil } }
  }
}
