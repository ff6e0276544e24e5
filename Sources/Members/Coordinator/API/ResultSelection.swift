import Batch
import HTTP
import JSON
import Net

/// The status filter and the output format that a client requested for a batch's results.
struct ResultSelection: Sendable {
  /// `lines` is NDJSON, with one result per line.
  enum Format: Equatable { case lines, csv }

  /// The statuses to include, or nil for all.
  let statuses: Set<TaskState>?
  let format: Format

  static let all = ResultSelection(statuses: nil, format: .lines)

  private static let statusesByName: [String: TaskState] = [
    "ok": .ok, "error": .error, "cancelled": .cancelled, "unknown": .unknown,
  ]

  init(statuses: Set<TaskState>?, format: Format) {
    self.statuses = statuses
    self.format = format
  }

  init(_ query: RequestQuery) throws(Problem) {
    format = try query.choice("format", of: ["ndjson", "csv"]) == "csv" ? .csv : .lines
    var chosen: Set<TaskState>?
    for item in query.items where item.name == "status" {
      for word in item.value.split(separator: ",", omittingEmptySubsequences: false) {
        guard let status = Self.statusesByName[String(word)] else {
          throw .badParameter("status", item.value, "ok, error, cancelled or unknown")
        }
        chosen = (chosen ?? []).union([status])
      }
    }
    statuses = chosen
  }

  var contentType: String { format == .csv ? "text/csv; charset=utf-8; header=present" : "application/x-ndjson" }

  /// The bytes that precede the first result: the CSV header row, or nothing for NDJSON.
  var header: [UInt8] { format == .csv ? Array((ResultRow.columns.joined(separator: ",") + "\r\n").utf8) : [] }

  /// Formats result lines in the requested format.
  func render(_ lines: [ResultLine]) -> [UInt8] {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(lines.reduce(0) { $0 + $1.bytes.count })
    for line in lines {
      switch format {
      case .lines: bytes += line.bytes
      case .csv: ResultRow.append(line.bytes, to: &bytes)
      }
    }
    return bytes
  }
}
