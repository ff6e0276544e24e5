import JSON
import Testing

@testable import Tables

/// Converts a file, which is fed in chunks of `pieces` bytes. Returns the output lines and the note that describes the
/// detected format.
func made(
  _ file: [UInt8], _ template: String? = nil, as name: String = "file", format: FileFormat = .auto,
  items: Bool = false, pieces: Int = 1 << 20
) throws(TableError) -> (lines: [String], note: String?) {
  var order = TaskMaker.Options()
  order.format = format
  order.template = try template.map { text throws(TableError) in try RowTemplate(try! JSONValue.parse(text)) }
  order.makesItems = items
  return try made(file, order, as: name, pieces: pieces)
}

func json(_ text: String) -> JSONValue { try! JSONValue.parse(text) }

func order(_ template: String? = nil, _ change: (inout TaskMaker.Options) -> Void = { _ in }) -> TaskMaker.Options {
  var order = TaskMaker.Options()
  order.template = template.map { try! RowTemplate(json($0)) }
  change(&order)
  return order
}

func tasks(_ text: String, _ order: TaskMaker.Options = order(), as name: String = "file") throws -> [JSONValue] {
  try made(Array(text.utf8), order, as: name).lines.map(json)
}

func urls(_ tasks: [JSONValue]) -> [String?] { tasks.map { $0["args"]?["url"]?.string } }

func made(
  _ file: [UInt8], _ order: TaskMaker.Options, as name: String = "file", origin: TextOrigin = .file,
  pieces: Int = 1 << 20
) throws(TableError) -> (lines: [String], note: String?) {
  var maker = try TaskMaker(order, name: name, origin: origin, head: file[...], isWholeFile: true)
  var out: [UInt8] = []
  for start in stride(from: 0, to: file.count, by: pieces) {
    maker.append(Array(file[start..<min(start + pieces, file.count)]))
    while let piece = try maker.next() { out += piece }
  }
  maker.end()
  while let piece = try maker.next() { out += piece }
  let lines = out.split(separator: 0x0a).map { String(decoding: $0, as: UTF8.self) }
  if !maker.returnsRawJSON { #expect(maker.count == lines.count) }
  return (lines, maker.formatDescription)
}

/// Returns one JSON array per row, with the values of the given `{{…}}` placeholders.
func values(
  _ file: [UInt8], _ placeholders: String..., as name: String = "rows.csv", format: FileFormat = .auto
) throws(TableError) -> [String] {
  let args = "[" + placeholders.map { "\"{{\($0)}}\"" }.joined(separator: ",") + "]"
  return try made(file, #"{"task":"echo","args":\#(args)}"#, as: name, format: format).lines.map {
    String($0.dropFirst(#"{"task":"echo","args":"#.count).dropLast())
  }
}

func utf16(_ text: String, isBigEndian: Bool = false, mark: Bool = true) -> [UInt8] {
  ((mark ? "\u{feff}" : "") + text).utf16.flatMap { unit in
    let high = UInt8(unit >> 8)
    let low = UInt8(unit & 0xff)
    return isBigEndian ? [high, low] : [low, high]
  }
}

/// Returns the message of the error that `body` throws, or "nothing was refused".
func refusal(_ body: () throws(TableError) -> Void) -> String {
  do throws(TableError) {
    try body()
    return "nothing was refused"
  } catch { return error.text }
}
