import Batch
import JSON
import Messages
import Substitution

/// Builds the task for one row by filling the template's placeholders, such as `{{url}}`, with the row's cells.
///
/// This is a class because it is immutable and is shared by millions of rows.
final class RowFiller: Sendable {
  /// The name of the template variable that holds the row's values. It is chosen not to collide with the variables of a
  /// flow (a multi-step task).
  private static let source = "__cells_of_the_row__"

  let places: [Place]
  private let template: TaskTemplate
  /// Whether a row can make a task field invalid, so that each task must be validated and not just the template.
  private let changesFields: Bool
  /// Whether the task's `id` is derived from its URL, and so must have its credentials removed.
  private let isNamedByURL: Bool
  /// Whether a URL that needs no escaping always gives a valid task that contains the URL unchanged. The `URLStamp`
  /// fast path requires this.
  let copiesURL: Bool
  /// Whether cells fill only `args`, `id` and `meta`, the fields that accept any text.
  let fillsOnlyData: Bool

  /// - Parameters:
  ///   - mayBeConstant: whether a template without placeholders is allowed.
  ///   - isColumn: whether a placeholder in a flow names a column of the file, and not one of the flow's variables.
  init(_ template: RowTemplate, mayBeConstant: Bool = false, isColumn: (Place) -> Bool) throws(TableError) {
    var places: [Place] = []
    let value = try Place.replaced(in: template.value, idIsURL: template.idIsURL) {
      place throws(TableError) in
      guard !template.isFlow || isColumn(place) else { return nil }
      guard !place.isMisplaced else {
        let example = #"{"due":"{{\#(place.column)|null}}"}"#
        throw TableError(.usage, "|null needs a whole string of a JSON body, as in \(example); elsewhere, leave it out")
      }
      let number = places.firstIndex(of: place) ?? places.count
      if number == places.count { places.append(place) }
      return "\(Self.source)/\(number)\(place.isRaw ? "|raw" : "")"
    }
    guard !places.isEmpty || mayBeConstant else {
      throw TableError(
        .usage,
        "the template names no column, so all of its tasks would be identical: "
          + #"{{url}} is the cell below the heading "url", {{2}} the second one"#)
    }
    self.places = places
    self.template = try Self.template(value, labels: places.map(\.text))
    var filledFields: Set<String> = []
    value.forEachMember { key, member in
      if !(key == "args"), member.text.contains(Self.source) { filledFields.insert(key.string) }
    }
    // A `key` of "@host" is derived from the URL in `args`, so a row can make it invalid too.
    changesFields = value["key"] != nil || !filledFields.isEmpty
    isNamedByURL = template.isNamedByURL
    fillsOnlyData = filledFields.isSubset(of: ["id", "meta"])
    copiesURL =
      filledFields.isSubset(of: ["id"]) && !template.lacksURL && places.contains(where: \.isAddress)
      && places.allSatisfy { !$0.convertsCell && $0.functions.allSatisfy { $0 == .trim } }
      && value["args"]?["url"]?.string.map { $0.hasSuffix("}}") && $0.count { $0 == "{" } == 2 } == true
  }

  static func template(_ value: JSONValue, labels: [String] = []) throws(TableError) -> TaskTemplate {
    do throws(TaskSpecError) { return try TaskTemplate(value, taking: [source], labels: labels) } catch {
      let place = error.pointer.tokens.isEmpty ? "" : "\(error.pointer): "
      throw TableError(.usage, "the template: \(place)\(error.detail)")
    }
  }

  /// Throws if the first JSON row lacks a column that the template uses, so the error is reported before anything is
  /// sent.
  func check(_ row: JSONValue?) throws(TableError) {
    guard let row else { return }
    for place in places where row.cell(place.column, number: place.number) == nil {
      throw Columns.missing(place, among: row.members?.map(\.key.string) ?? [], of: "the first row")
    }
  }

  /// Converts a cell as the placeholder specifies, and writes the result as a JSON value.
  static func write(
    _ cell: ArraySlice<UInt8>, for place: Place, _ decimals: DecimalMark, into writer: inout JSONWriter
  ) throws(TableError) {
    if place.isNullable, Blank.isAll(cell) { return writer.value(JSONValue.null) }
    if place.isAddress, case .url(let url) = URLLine(cell) {
      return writer.string(String(decoding: url, as: UTF8.self))
    }
    if place.functions.isEmpty, !place.convertsCell {
      return writer.string(String(decoding: cell, as: UTF8.self))
    }
    try write(Array(cell), isNumber: false, place, decimals, &writer)
  }

  /// Converts and writes a cell of a JSON row. The cell keeps its JSON type if the placeholder has no conversion.
  static func write(
    _ value: JSONValue, for place: Place, _ decimals: DecimalMark, into writer: inout JSONWriter
  ) throws(TableError) {
    if place.isNullable, value.isNull || value.string.map({ Blank.isAll(ArraySlice($0.utf8)) }) == true {
      return writer.value(JSONValue.null)
    }
    if !place.isAddress, place.functions.isEmpty, !place.convertsCell { return writer.value(value) }
    let text = value.string.map { Array($0.utf8) } ?? Array(value.bytes)
    if place.isAddress, value.isNull { return writer.string("") }
    if place.isAddress { return try write(text[...], for: place, decimals, into: &writer) }
    try write(text, isNumber: value.kind == .number, place, decimals, &writer)
  }

  private static func write(
    _ text: [UInt8], isNumber: Bool, _ place: Place, _ decimals: DecimalMark, _ writer: inout JSONWriter
  ) throws(TableError) {
    if place.parsesJSON, Blank.isAll(text[...]) { return writer.value(JSONValue.null) }
    var (text, isNumber) = (text, isNumber)
    for function in place.functions {
      do throws(TextFunction.Failure) {
        if function != .number {
          let changed = try function.applied(to: text)
          (text, isNumber) = (changed, isNumber && changed == text)
        } else if !isNumber {
          (text, isNumber) = (try decimals.number(of: text), true)
        }
      } catch {
        let wayOut = text.isEmpty ? ": fill the cell, add |null, or send the column as text, without |number" : ""
        throw TableError(.content, "column '\(place.column)': \(cause(error))\(wayOut)")
      }
    }
    if let syntax = place.syntax {
      let escaped = try syntax.escaping(text) { cell throws(TableError) in try json(of: cell, place) }
      return writer.string(String(decoding: escaped, as: UTF8.self))
    }
    if place.parsesJSON {
      let value = try json(of: text, place)
      guard place.isInQuery else { return writer.value(value) }
      text = Array((value.string ?? value.text).utf8)
    }
    if place.isInQuery, place.functions.last(where: { $0 != .trim }) != .url {
      writer.string(String(decoding: PlaceholderPercentEncoding.queryValue(cell: text), as: UTF8.self))
    } else if place.functions.last == .number {
      writer.raw(text[...])
    } else {
      writer.string(String(decoding: text, as: UTF8.self))
    }
  }

  private static func json(of cell: [UInt8], _ place: Place) throws(TableError) -> JSONValue {
    let text = Blank.trimmed(cell[...])
    // Spreadsheets write TRUE, Python True, and databases NULL.
    let isWord = text.allSatisfy { ($0 | 0x20) &- 0x61 < 26 }
    guard let value = try? JSONValue.parse(isWord ? text.map { $0 | 0x20 } : Array(text)) else {
      throw TableError(
        .content,
        "column '\(place.column)': \(TableError.quoted(text)) is not JSON, such as true, 12.5 or null: use |number for "
          + "a formatted number, and no function for text")
    }
    // An escape such as \u0024 hides a secret's placeholder from the check of the row's text.
    guard SecretPlaceholder.occurrences(in: value) == 0 else {
      throw TableError(.content, SecretPlaceholder.rejectionMessage)
    }
    return value
  }

  /// Returns the failure's message without the advice on regular expressions, which applies to web pages and not to
  /// tables.
  private static func cause(_ failure: TextFunction.Failure) -> String {
    if let end = failure.message.firstRange(of: ": take the digits") {
      return failure.message[..<end.lowerBound]
        + ", and no other number in the file shows which: save the column without thousands separators"
    }
    return failure.message.firstRange(of: ": take that out").map { String(failure.message[..<$0.lowerBound]) }
      ?? failure.message
  }

  /// Removes URL credentials from the task's `id` and from a crawl's `meta.site`, because results repeat those fields.
  private static func withoutUser(in task: JSONValue, fromID: Bool) -> JSONValue {
    func cleaned(_ url: JSONValue?) -> JSONValue? {
      url?.string.map { .string(String(decoding: URLLine.withoutUser(Array($0.utf8)[...]), as: UTF8.self)) } ?? url
    }
    let task = fromID ? task.setting("id", to: cleaned(task["id"])) : task
    guard task["args"]?["crawl"]?["separate_sites"] != nil, let meta = task["meta"] else { return task }
    return task.setting("meta", to: meta.setting("site", to: cleaned(meta["site"])))
  }

  /// Returns the filled template without validating it.
  ///
  /// - Parameter values: a JSON array with one value for each placeholder.
  func rendered(_ values: JSONValue) throws(TableError) -> JSONValue {
    let task: JSONValue
    do throws(TaskTemplate.Refusal) { task = try template.task(of: [values]) } catch {
      throw TableError(.content, error.message)
    }
    return values.bytes.contains(UInt8(ascii: "@")) ? Self.withoutUser(in: task, fromID: isNamedByURL) : task
  }

  /// Returns the filled template after validating it.
  func task(of values: JSONValue) throws(TableError) -> JSONValue {
    let task = try rendered(values)
    if let problem = RequestURL.problem(of: task) { throw TableError(.content, problem) }
    guard changesFields else { return task }
    do throws(TaskSpecError) { _ = try TaskSpec(task) } catch {
      throw TableError(.content, "\(error.pointer): \(error.detail)")
    }
    return task
  }
}
