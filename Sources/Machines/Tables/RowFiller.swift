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
  private static let rowVariable = "__cells_of_the_row__"

  /// The distinct placeholders that rows fill. Each row supplies its values in this order.
  let placeholders: [RowPlaceholder]
  private let template: TaskTemplate
  /// Whether a row can make a task field invalid, so that each task must be validated and not just the template.
  private let needsValidation: Bool
  /// Whether the task's `id` is derived from its URL, and so must have its credentials removed.
  private let isNamedByURL: Bool
  /// Whether a URL that needs no escaping always gives a valid task that contains the URL unchanged. `URLStamp`, the
  /// fast path that splices each URL into a prebuilt task, requires this.
  let copiesURL: Bool
  /// Whether cells fill only `args`, `id` and `meta`, the fields that accept any text.
  let fillsOnlyData: Bool

  /// - Parameters:
  ///   - mayBeConstant: whether a template without placeholders is allowed.
  ///   - isColumn: whether a placeholder in a flow names a column of the file, and not one of the flow's variables.
  init(_ template: RowTemplate, mayBeConstant: Bool = false, isColumn: (RowPlaceholder) -> Bool) throws(TableError) {
    var placeholders: [RowPlaceholder] = []
    // Rewrite each placeholder as an index into the array of the row's values, as in `{{__cells_of_the_row__/0}}`.
    let value = try RowPlaceholder.replaced(in: template.value, idIsURL: template.idIsURL) {
      placeholder throws(TableError) in
      guard !template.isFlow || isColumn(placeholder) else { return nil }
      guard !placeholder.hasMisplacedNull else {
        let example = #"{"due":"{{\#(placeholder.column)|null}}"}"#
        throw TableError(.usage, "|null needs a whole string of a JSON body, as in \(example); elsewhere, leave it out")
      }
      let number = placeholders.firstIndex(of: placeholder) ?? placeholders.count
      if number == placeholders.count { placeholders.append(placeholder) }
      return "\(Self.rowVariable)/\(number)\(placeholder.isRaw ? "|raw" : "")"
    }
    guard !placeholders.isEmpty || mayBeConstant else {
      throw TableError(
        .usage,
        "the template names no column, so all of its tasks would be identical: "
          + #"{{url}} is the cell below the heading "url", {{2}} the second one"#)
    }
    self.placeholders = placeholders
    self.template = try Self.compiledTemplate(value, labels: placeholders.map(\.text))
    // The task's fields, other than `args`, that contain a placeholder.
    var filledFields: Set<String> = []
    value.forEachMember { key, member in
      if !(key == "args"), member.text.contains(Self.rowVariable) { filledFields.insert(key.string) }
    }
    // A `key` of "@host" is derived from the URL in `args`, so a row can make it invalid too.
    needsValidation = value["key"] != nil || !filledFields.isEmpty
    isNamedByURL = template.isNamedByURL
    fillsOnlyData = filledFields.isSubset(of: ["id", "meta"])
    // Cells may fill only `args` and `id`, may only be trimmed, and the URL must consist of a single placeholder.
    copiesURL =
      filledFields.isSubset(of: ["id"]) && !template.lacksURL && placeholders.contains(where: \.startsURL)
      && placeholders.allSatisfy { !$0.convertsCell && $0.functions.allSatisfy { $0 == .trim } }
      && value["args"]?["url"]?.string.map { $0.hasSuffix("}}") && $0.count { $0 == "{" } == 2 } == true
  }

  /// Compiles a task whose placeholders refer to `rowVariable`.
  ///
  /// - Parameter labels: the placeholders as the user wrote them.
  static func compiledTemplate(_ value: JSONValue, labels: [String] = []) throws(TableError) -> TaskTemplate {
    do throws(TaskSpecError) { return try TaskTemplate(value, taking: [rowVariable], labels: labels) } catch {
      let location = error.pointer.tokens.isEmpty ? "" : "\(error.pointer): "
      throw TableError(.usage, "the template: \(location)\(error.detail)")
    }
  }

  /// Throws if the first JSON row lacks a column that the template uses, so the error is reported before anything is
  /// sent.
  func check(_ row: JSONValue?) throws(TableError) {
    guard let row else { return }
    for placeholder in placeholders where row.cell(placeholder.column, number: placeholder.number) == nil {
      throw Columns.missing(placeholder, among: row.members?.map(\.key.string) ?? [], of: "the first row")
    }
  }

  /// Converts a text cell as the placeholder specifies, and writes the result as a JSON value. `decimals` is the file's
  /// decimal separator, which the `|number` function needs.
  static func write(
    _ cell: ArraySlice<UInt8>, for placeholder: RowPlaceholder, _ decimals: DecimalMark, into writer: inout JSONWriter
  ) throws(TableError) {
    if placeholder.isNullable, Whitespace.isBlank(cell) { return writer.value(JSONValue.null) }
    if placeholder.startsURL, case .url(let url) = URLLine(cell) {
      return writer.string(String(decoding: url, as: UTF8.self))
    }
    if placeholder.functions.isEmpty, !placeholder.convertsCell {
      return writer.string(String(decoding: cell, as: UTF8.self))
    }
    try write(Array(cell), isNumber: false, placeholder, decimals, &writer)
  }

  /// Converts and writes a cell of a JSON row. The cell keeps its JSON type if the placeholder has no conversion.
  static func write(
    _ value: JSONValue, for placeholder: RowPlaceholder, _ decimals: DecimalMark, into writer: inout JSONWriter
  ) throws(TableError) {
    if placeholder.isNullable, value.isNull || value.string.map({ Whitespace.isBlank(ArraySlice($0.utf8)) }) == true {
      return writer.value(JSONValue.null)
    }
    if !placeholder.startsURL, placeholder.functions.isEmpty, !placeholder.convertsCell { return writer.value(value) }
    let text = value.string.map { Array($0.utf8) } ?? Array(value.bytes)
    if placeholder.startsURL, value.isNull { return writer.string("") }
    if placeholder.startsURL { return try write(text[...], for: placeholder, decimals, into: &writer) }
    try write(text, isNumber: value.kind == .number, placeholder, decimals, &writer)
  }

  /// The general path for both kinds of cell: applies the placeholder's functions, such as `|trim`, then escapes or
  /// parses the result as its position in the task requires.
  ///
  /// - Parameter isNumber: whether `text` is already a JSON number, which `|number` leaves unchanged.
  private static func write(
    _ text: [UInt8], isNumber: Bool, _ placeholder: RowPlaceholder, _ decimals: DecimalMark, _ writer: inout JSONWriter
  ) throws(TableError) {
    if placeholder.parsesJSON, Whitespace.isBlank(text[...]) { return writer.value(JSONValue.null) }
    var text = text
    var isNumber = isNumber
    for function in placeholder.functions {
      do throws(TextFunction.Failure) {
        if function != .number {
          let changed = try function.applied(to: text)
          // A number stays a number only if the function left its text unchanged.
          (text, isNumber) = (changed, isNumber && changed == text)
        } else if !isNumber {
          text = try decimals.number(of: text)
          isNumber = true
        }
      } catch {
        let advice = text.isEmpty ? ": fill the cell, add |null, or send the column as text, without |number" : ""
        throw TableError(.content, "column '\(placeholder.column)': \(cause(error))\(advice)")
      }
    }
    if let syntax = placeholder.syntax {
      let escaped = try syntax.escaping(text) { cell throws(TableError) in try json(of: cell, placeholder) }
      return writer.string(String(decoding: escaped, as: UTF8.self))
    }
    if placeholder.parsesJSON {
      let value = try json(of: text, placeholder)
      guard placeholder.isInQuery else { return writer.value(value) }
      text = Array((value.string ?? value.text).utf8)
    }
    // Percent-encode a cell in a URL's query, unless the `|url` function has already done so.
    if placeholder.isInQuery, placeholder.functions.last(where: { $0 != .trim }) != .url {
      writer.string(String(decoding: PlaceholderPercentEncoding.queryValue(cell: text), as: UTF8.self))
    } else if placeholder.functions.last == .number {
      writer.raw(text[...])
    } else {
      writer.string(String(decoding: text, as: UTF8.self))
    }
  }

  /// Parses a cell as JSON, accepting `true`, `false` and `null` in any letter case.
  private static func json(of cell: [UInt8], _ placeholder: RowPlaceholder) throws(TableError) -> JSONValue {
    let text = Whitespace.trimmed(cell[...])
    // Spreadsheets write TRUE, Python True, and databases NULL.
    let isWord = text.allSatisfy { ($0 | 0x20) &- 0x61 < 26 }
    guard let value = try? JSONValue.parse(isWord ? text.map { $0 | 0x20 } : Array(text)) else {
      throw TableError(
        .content,
        "column '\(placeholder.column)': \(TableError.quoted(text)) is not JSON, such as true, 12.5 or null: "
          + "use |number for a formatted number, and no function for text")
    }
    // Rows must not refer to secrets (`{{$secret.NAME}}`). The row's raw text was already checked, but a JSON escape
    // such as \u0024 can hide a reference until the cell is parsed.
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
  private static func withoutCredentials(in task: JSONValue, fromID: Bool) -> JSONValue {
    func cleaned(_ url: JSONValue?) -> JSONValue? {
      url?.string.map { .string(String(decoding: URLLine.withoutCredentials(Array($0.utf8)[...]), as: UTF8.self)) }
        ?? url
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
    // A URL can have credentials only if one of the values contains `@`.
    return values.bytes.contains(UInt8(ascii: "@")) ? Self.withoutCredentials(in: task, fromID: isNamedByURL) : task
  }

  /// Returns the filled template after validating it.
  func task(of values: JSONValue) throws(TableError) -> JSONValue {
    let task = try rendered(values)
    if let problem = RequestURL.problem(of: task) { throw TableError(.content, problem) }
    guard needsValidation else { return task }
    do throws(TaskSpecError) { _ = try TaskSpec(task) } catch {
      throw TableError(.content, "\(error.pointer): \(error.detail)")
    }
    return task
  }
}
