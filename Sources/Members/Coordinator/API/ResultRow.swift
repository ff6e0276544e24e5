import JSON
import Tables

/// Formats a result as a CSV row (RFC 4180). A JSON null is written as `null`, because programs written for the first
/// release expect that.
enum ResultRow {
  static let columns = [
    "seq", "index", "id", "status", "value", "error_code", "error_message", "node", "attempts", "queued_ms",
    "duration_ms", "started_at",
  ]

  static func append(_ line: ArraySlice<UInt8>, to bytes: inout [UInt8]) {
    let result = JSONValue(trusted: line.last == 0x0a ? line.dropLast() : line).fields
    let error = result["error"]
    for (index, column) in columns.enumerated() {
      if index > 0 { bytes.append(UInt8(ascii: ",")) }
      let value =
        switch column {
        case "error_code": error?["code"]
        case "error_message": error?["message"]
        default: result[column]
        }
      guard let value else { continue }
      if value.isNull {
        bytes += value.bytes
      } else {
        SheetCell.append(value, delimiter: UInt8(ascii: ","), to: &bytes)
      }
    }
    bytes += [0x0d, 0x0a]
  }
}
