import Clockwork
import Flags
import Ignareo
import JSON
import Messages

/// Formats the summary of a finished batch: counts, durations, tasks per node, errors and warnings.
struct SummaryReport {
  let batch: BatchStatus
  /// The coordinator's response to `GET /batches/{id}/summary`.
  let summary: JSONValue
  /// The field by which results are counted (`--summary-by`).
  let field: String?
  /// The elapsed time, or nil if it was not measured.
  let took: Duration?

  private static let maxValues = 20
  /// Lines wrap at this width even if the output is not a terminal.
  private static let maxWidth = 160
  private static let maxExampleLength = 300

  init(_ batch: BatchStatus, _ summary: JSONValue, field: String?, took: Duration?) {
    self.batch = batch
    self.summary = summary
    self.field = field
    self.took = took
  }

  /// The batch's JSON document with an additional `summary` member.
  static func json(_ batch: JSONValue, _ summary: JSONValue, outputWarnings: WarningCounts = WarningCounts())
    -> JSONValue
  {
    .object { writer in
      batch.forEachMember { key, value in writer.member(key.string, value) }
      var warnings = WarningCounts(in: summary)
      warnings.add(outputWarnings)
      writer.object("summary") { object in
        summary.forEachMember { key, value in if key.string != "warnings" { object.member(key.string, value) } }
        warnings.write(into: &object)
      }
    }
  }

  /// - Parameter width: the available width in columns.
  func text(width: Int = .max) -> String {
    let width = min(width, Self.maxWidth)
    return headline + statistics + values(width) + changes
      + Self.section("errors", SummaryCounts(summary).errors, width)
      + Self.text(of: WarningCounts(in: summary).entries + batch.outputWarnings.entries, width: width)
  }

  /// Empty if there are no warnings.
  static func text(of warnings: [WarningCounts.Entry], width: Int = Terminal.outputColumns) -> String {
    let kinds = warnings.map { SummaryCounts.Group(code: $0.code, count: $0.count, example: $0.example) }
    return section("warnings", kinds, min(width, maxWidth))
  }

  private var headline: String {
    let name = batch.name.map { " \"\(Table.printable($0))\"" } ?? ""
    let head = "\(Quantity.counted(batch.total, "task"))\(name) \(batch.state)"
    guard let took else { return head + "\n" }
    let rate = took > .zero ? ", " + Quantity.rate(Double(batch.total) / took.inSeconds) : ""
    return "\(head) in \(Quantity.milliseconds(took.inMilliseconds))\(rate)\n"
  }

  private var statistics: String {
    var table = Table([.left(""), .right(""), .left("")])
    for (label, count) in batch.counts { table.add([label, Quantity.count(count), ""]) }
    if batch.downloadedBytes > 0 { table.add(["downloaded", Quantity.bytes(batch.downloadedBytes), ""]) }
    for share in batch.nodes where share.node != EmbeddedNode.name {
      table.add(["on \(share.node)", Quantity.count(share.tasks), ""])
    }
    let durations = batch.duration.map { duration in
      [("p50", duration.p50), ("p90", duration.p90), ("p99", duration.p99), ("max", duration.max)]
    }
    for (label, value) in durations ?? [] { table.add(["duration \(label)", Quantity.milliseconds(value), ""]) }
    return table.text(indent: 2)
  }

  /// The count of each value of `field`, most frequent first.
  private func values(_ width: Int) -> String {
    guard let field else { return "" }
    let counts = SummaryCounts(summary).values
    var table = Table([.left("", .truncate), .right("")])
    for (value, count) in counts.prefix(Self.maxValues) { table.add([value, Quantity.count(count)]) }
    let more = counts.count - Self.maxValues
    return "\(Table.printable(field))\n"
      + (counts.isEmpty ? "  no result has it\n" : table.text(indent: 2, width: width))
      + (more > 0 ? "  and \(Quantity.counted(more, "more value"))\n" : "")
  }

  /// The counts of how responses differ from the cached ones (`--cache`).
  private var changes: String {
    guard let counts = summary["changes"]?.members else { return "" }
    var table = Table([.left(""), .right("")])
    for (change, count) in counts { table.add([change.string, Quantity.count(count.int ?? 0)]) }
    return "changes\n" + table.text(indent: 2)
  }

  /// Codes with their counts, and an example of each.
  private static func section(_ title: String, _ kinds: [SummaryCounts.Group], _ width: Int) -> String {
    guard !kinds.isEmpty else { return "" }
    let countWidth = kinds.map { Quantity.count($0.count).count }.max() ?? 0
    let codeWidth = kinds.map(\.code.count).max() ?? 0
    var lines = HelpTable()
    for kind in kinds {
      let count = Table.pad(Quantity.count(kind.count), countWidth, .right)
      let example = CheckFailure.shortened(kind.example, to: Self.maxExampleLength)
      lines.add("\(Table.pad(Table.printable(kind.code), codeWidth, .left))  \(count)", example)
    }
    return "\(title)\n" + lines.text(indent: 2, width: width)
  }
}
