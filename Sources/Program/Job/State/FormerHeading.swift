import Tables

/// Matches the stored rows of a table whose first row an earlier run took for headings: because it lacked
/// `--no-headings`, or because releases up to 0.6.0 did not recognize ids.
///
/// A row's digests include its headings, so such rows are stored under other digests than they have now.
struct FormerHeading: Sendable {
  typealias Row = (content: Digest, normalized: NormalizedRow)

  /// By position in the input; empty for one column, whose heading does not count.
  private var rows: [Row] = []

  mutating func append(_ row: Row) { rows.append(row) }

  /// Gives unchanged stored rows their current digests. A row that may have been respelled since can be recognized only
  /// by its former ones, so the input adopts those, and a later run replaces them.
  func reconcile(_ ledger: inout JobLedger, with input: inout [InputRow], dateOrder: DateOrder) {
    guard !rows.isEmpty else { return }
    let positions = Dictionary(zip(rows.map(\.content), rows.indices)) { first, _ in first }
    for number in ledger.rows.indices {
      guard let position = positions[ledger.rows[number].content] else { continue }
      ledger.rows[number].content = input[position].content
      ledger.rows[number].normalized = input[position].normalized.resolved(by: dateOrder)
    }
    let (contents, keys) = (Set(ledger.rows.lazy.map(\.content)), Set(ledger.rows.lazy.map(\.normalized.key)))
    for (position, row) in rows.enumerated()
    where input[position].normalized.key != 0 && keys.contains(row.normalized.key) {
      guard !contents.contains(input[position].content) else { continue }
      input[position].content = row.content
      input[position].normalized = row.normalized
    }
  }
}
