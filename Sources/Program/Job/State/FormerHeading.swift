import Tables

/// Lets a rerun of a job recognize its stored rows if an earlier run mistook the table's first row for headings. That
/// happens if the run lacked `--no-headings`, or because releases up to 0.6.0 did not recognize a first row of ids as
/// data.
///
/// A row's digests include its headings, so the ledger (the job's stored state) has such rows under different digests
/// than the current input.
struct FormerHeading: Sendable {
  /// The digest of a row's exact cells, and a digest that ignores how a spreadsheet formats them.
  typealias Row = (content: Digest, normalized: NormalizedRow)

  /// The digests that the earlier run computed, by position in the input. Empty for a table with one column, whose
  /// heading is not part of the digests.
  private var rows: [Row] = []

  mutating func append(_ row: Row) { rows.append(row) }

  /// Gives unchanged stored rows their current digests. A row that a spreadsheet may have reformatted since can be
  /// recognized only by its former digests, so the input row adopts those, and a later run replaces them.
  func reconcile(_ ledger: inout JobLedger, with input: inout [InputRow], dateOrder: DateOrder) {
    guard !rows.isEmpty else { return }
    let positions = Dictionary(zip(rows.map(\.content), rows.indices)) { first, _ in first }
    for number in ledger.rows.indices {
      guard let position = positions[ledger.rows[number].content] else { continue }
      ledger.rows[number].content = input[position].content
      ledger.rows[number].normalized = input[position].normalized.resolved(by: dateOrder)
    }
    // Handle the input rows that match a stored row only by their former normalized digest. Zero means not computed.
    let contents = Set(ledger.rows.lazy.map(\.content))
    let keys = Set(ledger.rows.lazy.map(\.normalized.key))
    for (position, row) in rows.enumerated()
    where input[position].normalized.key != 0 && keys.contains(row.normalized.key) {
      guard !contents.contains(input[position].content) else { continue }
      input[position].content = row.content
      input[position].normalized = row.normalized
    }
  }
}
