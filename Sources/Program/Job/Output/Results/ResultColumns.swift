import JSON
import Tables

/// The fields of a result that are written, in their order.
struct ResultColumns: Equatable {
  let fields: [ResultField]

  private let tree: FieldTree

  private let headings: [String]
  /// How many of the first columns are the input's.
  private let inputCount: Int

  /// - Parameter input: the members of `meta` that come first, under their own headings.
  init(_ names: [String], after input: [(key: String, heading: String)] = []) {
    fields = input.map { ResultField(inputColumn: $0.key) } + names.map { ResultField($0) }
    let input = input.map(\.heading)
    // Readers that go by headings would lose one of two equal ones.
    (headings, inputCount) = (input + names.map { input.contains($0) ? "result.\($0)" : $0 }, input.count)
    tree = FieldTree(fields)
  }

  private func cells(of result: JSONValue) -> (cells: [Range<Int>?], isCovered: Bool) {
    var cells = [Range<Int>?](repeating: nil, count: fields.count)
    let isCovered = tree.collect(from: result, into: &cells)
    return (cells, isCovered)
  }

  /// The row of headings, the names as they were given.
  func appendHead(delimiter: UInt8, to bytes: inout [UInt8]) {
    SheetCell.append(headings: headings, inputCount: inputCount, delimiter: delimiter, to: &bytes)
  }

  /// - Returns: false if an object that is spread over columns may have members without one.
  @discardableResult
  func appendRow(_ result: JSONValue, delimiter: UInt8, to bytes: inout [UInt8]) -> Bool {
    let (cells, isCovered) = cells(of: result)
    let start = bytes.count
    let json = result.bytes.span
    for (place, cell) in cells.enumerated() {
      if place > 0 { bytes.append(delimiter) }
      guard let cell else { continue }
      if place < inputCount, let text = result[offsets: cell].string {
        SheetCell.append(raw: Array(text.utf8)[...], delimiter: delimiter, to: &bytes)
      } else if !SheetCell.appendIfPlain(json.extracting(cell), delimiter: delimiter, to: &bytes) {
        SheetCell.append(result[offsets: cell], delimiter: delimiter, to: &bytes)
      }
    }
    // Readers skip a line that holds nothing, and the rows below would move up.
    if bytes.count == start { bytes += Array("\"\"".utf8) }
    bytes.append(0x0d)
    bytes.append(0x0a)
    return isCovered
  }

  /// An object of the fields; one that the result lacks is `null`, so that all lines are of one form.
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
