import JSON
import Tables

/// The fields of a result that the output has, in order. Writes a result as a table row or as a JSON line.
struct ResultColumns: Equatable {
  let fields: [ResultField]

  private let tree: FieldTree

  private let headings: [String]
  /// The number of leading columns that come from the input file.
  private let inputCount: Int

  /// - Parameter input: the members of `meta` that come first, under their own headings.
  init(_ names: [String], after input: [(key: String, heading: String)] = []) {
    fields = input.map { ResultField(inputColumn: $0.key) } + names.map { ResultField($0) }
    let input = input.map(\.heading)
    // Prefix a name that an input column also has, because a reader that looks up columns by heading would lose one of
    // the two.
    headings = input + names.map { input.contains($0) ? "result.\($0)" : $0 }
    inputCount = input.count
    tree = FieldTree(fields)
  }

  /// Returns the byte range of each field in the result, and whether all members of its nested objects have a column.
  private func cells(of result: JSONValue) -> (cells: [Range<Int>?], isCovered: Bool) {
    var cells = [Range<Int>?](repeating: nil, count: fields.count)
    let isCovered = tree.collect(from: result, into: &cells)
    return (cells, isCovered)
  }

  /// Appends the heading row, with the names as the user gave them.
  func appendHeadings(delimiter: UInt8, to bytes: inout [UInt8]) {
    SheetCell.append(headings: headings, inputCount: inputCount, delimiter: delimiter, to: &bytes)
  }

  /// - Returns: false if an object whose members are separate columns may have a member without a column.
  @discardableResult
  func appendRow(_ result: JSONValue, delimiter: UInt8, to bytes: inout [UInt8]) -> Bool {
    let (cells, isCovered) = cells(of: result)
    let start = bytes.count
    let json = result.bytes.span
    for (column, cell) in cells.enumerated() {
      if column > 0 { bytes.append(delimiter) }
      guard let cell else { continue }
      if column < inputCount, let text = result[offsets: cell].string {
        SheetCell.append(raw: Array(text.utf8)[...], delimiter: delimiter, to: &bytes)
      } else if !SheetCell.appendIfPlain(json.extracting(cell), delimiter: delimiter, to: &bytes) {
        SheetCell.append(result[offsets: cell], delimiter: delimiter, to: &bytes)
      }
    }
    // CSV readers skip empty lines, which would shift the following rows up.
    if bytes.count == start { bytes += Array("\"\"".utf8) }
    bytes.append(0x0d)
    bytes.append(0x0a)
    return isCovered
  }

  /// Appends the fields as a JSON object. A missing field is `null`, so that all lines have the same members.
  func appendLine(_ result: JSONValue, to bytes: inout [UInt8]) {
    var writer = JSONWriter()
    writer.object { writer in
      for (heading, cell) in zip(headings, cells(of: result).cells) {
        writer.member(heading, cell.map { result[offsets: $0] } ?? .null)
      }
    }
    writer.endLine()
    bytes += writer.bytes
  }
}
