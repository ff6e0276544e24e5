import Tables

/// Recognizes a job's stored rows in an input that a spreadsheet has reformatted, for example from `007` to `7`. It
/// compares each row's `normalized` form, a digest of its cells that ignores their formatting.
///
/// A `number` is the index of a stored row, and a `position` is the index of an input row. A stored row has vanished if
/// no input row matches it exactly. Its stored `position` is negative if an earlier run's input already lacked it.
struct ReformatMatcher {
  typealias Pair = (number: Int, position: Int)

  let stored: [StoredRow]
  let input: JobInput

  /// Pairs unmatched rows that are certainly the same.
  func pairs(_ numbers: [Int], _ positions: [Int]) -> [Pair] {
    let vanished = Dictionary(grouping: numbers) { stored[$0].normalized.ignoringTrailingZeros }
    var candidates: [NormalizedRow: [Int]] = [:]
    for position in positions {
      if let form = forms(at: position).first(where: { vanished[$0] != nil }) {
        candidates[form, default: []].append(position)
      }
    }
    return candidates.flatMap { form, positions -> [Pair] in
      let numbers = vanished[form] ?? []
      let old = stored[numbers[0]]
      let new = input.rows[positions[0]]
      // `01` and `001` were different rows, so either may have become `1`.
      guard numbers.allSatisfy({ stored[$0].content == old.content }),
        positions.allSatisfy({ input.rows[$0].content == new.content })
      else { return [] }
      // Trailing zeros, as in `19.90`, do not matter if another column identifies the row.
      let zerosMatter = input.job.idColumn == nil || new.hasFractionalID
      let isExact = [new.normalized, new.normalized.resolved(by: input.dateOrder)].contains(old.normalized)
      return isExact || !zerosMatter ? zip(numbers, positions).map { ($0, $1) } : []
    }
  }

  /// Finds a new row that may be the same as a vanished row that succeeded or may have taken effect.
  func ambiguity(_ numbers: [Int], _ positions: [Int]) -> Pair? {
    var vanished: [NormalizedRow: Int] = [:]
    // Rows that were removed in an earlier run are matched without swapping day and month, because a daily file
    // legitimately reaches 04/03 a month after 03/04.
    var older: [NormalizedRow: Int] = [:]
    for number in numbers where stored[number].isBoundToRequest {
      let form = stored[number].normalized
      if stored[number].position < 0 {
        older[form.ignoringTrailingZeros] = number
      } else {
        // `readings` has the row's form under each order of day and month.
        for reading in form.readings + form.withoutSeconds.readings { vanished[reading] = number }
      }
    }
    for position in positions {
      let readings = input.rows[position].normalized.resolved(by: input.dateOrder).readings
      let matches = readings.compactMap { vanished[$0] } + forms(at: position).compactMap { older[$0] }
      if let number = matches.first { return (number, position) }
    }
    return roundedNumberMatch(numbers, positions)
  }

  /// A long number that a spreadsheet has rounded (1.23E+12) matches no digest, so its row may be any just-vanished row
  /// with an exact long number.
  private func roundedNumberMatch(_ numbers: [Int], _ positions: [Int]) -> Pair? {
    let number = numbers.first {
      stored[$0].normalized.longNumbers == .exact && stored[$0].position >= 0 && stored[$0].isBoundToRequest
    }
    guard let number else { return nil }
    return positions.first { input.rows[$0].normalized.longNumbers == .rounded }.map { (number, $0) }
  }

  /// Whether the cells of two matched rows differ, and only in formatting. A `normalized.key` of 0 means that the
  /// stored row has no normalized form.
  func isReformatted(_ number: Int, _ position: Int) -> Bool {
    stored[number].content != input.rows[position].content && stored[number].normalized.key != 0
      && forms(at: position).contains(stored[number].normalized.ignoringTrailingZeros)
  }

  /// The row's normalized forms with and without the order of day and month applied. A row may have been stored before
  /// its file revealed that order.
  private func forms(at position: Int) -> [NormalizedRow] {
    let form = input.rows[position].normalized.ignoringTrailingZeros
    return [form.resolved(by: input.dateOrder), form]
  }
}
