import JSON
import Tables

/// Finds a new input row whose id is another spelling of a removed row's id, such as `7` for `007`, regardless of its
/// other cells. Only removed writes (rows with side effects) count, because sending the new row could repeat their
/// effect.
///
/// A row's `number` is its index in the ledger (the job's stored state), and its `position` is its index in the input.
struct ReformattedIDs {
  struct Match: Equatable {
    let position: Int
    let old: String
    let new: String
  }

  private static let maxPaddedIDLength = 24

  /// The stored writes that the input lacks. A stored row has only its id's digest, so `text` comes from its result, if
  /// it has one.
  private var vanished: [(number: Int, digest: Digest, text: String?)] = []
  /// The input's writes whose ids the ledger lacks.
  private var appeared: [(position: Int, id: String)] = []
  private var dateOrder = DateOrder()

  init() {}

  /// Reads tasks and results only if ids have both vanished and appeared.
  init(_ ledger: JobLedger, _ input: JobInput, results: () throws(JobError) -> LineFile) throws(JobError) {
    let columns = ledger.record.idColumns
    // The column may have been renamed too.
    guard input.hasWrites, input.job.idColumn != nil, !columns.isEmpty else { return }
    let current = Set(input.rows.lazy.map(\.id))
    let numbers = ledger.rows.indices.filter {
      Self.isProtected(ledger.rows[$0]) && !current.contains(ledger.rows[$0].id)
    }
    guard !numbers.isEmpty else { return }
    let storedIDs = Set(ledger.rows.lazy.map(\.id))
    let tasks = LineFile.Reader(input.lines)
    for (position, row) in input.rows.enumerated() {
      guard let line = try tasks.nextLine(), !row.isRead, !storedIDs.contains(row.id) else { continue }
      if let id = Self.id(of: JSONValue(trusted: line)) { appeared.append((position, id)) }
    }
    guard !appeared.isEmpty else { return }
    let reader = LineFile.Reader(try results())
    for number in numbers {
      let row = ledger.rows[number]
      let result = row.resultOffset < 0 ? nil : try? reader.line(at: row.resultOffset)
      let text = result.flatMap { try? JSONValue.parse($0, depthLimit: 2 * JSONLimits.depth) }.flatMap(Self.id)
      // A result keeps the id that its row had when it was sent, which may be another column's.
      vanished.append((number, row.id, text.flatMap { columns.count == 1 || Digest($0) == row.id ? $0 : nil }))
    }
    dateOrder = input.dateOrder
  }

  /// Whether the row must be protected from being sent again under a respelled id. It must have been in the last input
  /// (`position >= 0`) with an id (`idColumn != 0`). It must also either possibly have taken effect, or have succeeded
  /// with its formatting tracked (`normalized.key != 0`).
  private static func isProtected(_ row: StoredRow) -> Bool {
    row.position >= 0 && row.idColumn != 0
      && (row.flags[.mayHaveActed] || row.outcome == .ok && row.normalized.key != 0)
  }

  private static func id(of json: JSONValue) -> String? { json["id"].map { $0.string ?? $0.text } }

  /// Returns the first match among the rows that `matching` has left unpaired.
  func match(excluding matching: RowMatching) -> Match? {
    var byForm: [Form: String] = [:]
    // For rows whose old id is known only as a digest, common spellings of each new id are tried.
    var withoutText: Set<Digest> = []
    for (number, digest, text) in vanished where !matching.isMatched(number) {
      if text.map(Digest.init) != digest { withoutText.insert(digest) }
      for form in text.map(forms) ?? [] { for saved in form.savedForms { byForm[saved] = text } }
    }
    for (position, id) in appeared where matching[position] == nil {
      let guess = withoutText.isEmpty ? nil : Self.spellings(ofInteger: id).first { withoutText.contains(Digest($0)) }
      if let old = guess ?? forms(of: id).lazy.compactMap({ byForm[$0] }).first {
        return Match(position: position, old: old, new: id)
      }
    }
    return nil
  }

  /// A normalized id under one order of day and month. The old and the new id are read in the same order, because 03/04
  /// and 04/03 can be different dates in one file.
  private struct Form: Hashable {
    let cell: NormalizedRow
    let order: UInt8

    /// The forms that this id may take after a spreadsheet saves it. A spreadsheet drops trailing zeros and seconds,
    /// but adds none, so `1.10` after `1.1` is a new id.
    var savedForms: [Form] {
      [cell, cell.ignoringTrailingZeros, cell.withoutSeconds].map { Form(cell: $0, order: order) }
    }
  }

  private func forms(of id: String) -> [Form] {
    var cell = NormalizedRow()
    var ignored = DateOrder()
    cell.add(ArraySlice(id.utf8), seed: 0, order: &ignored)
    let orders: [DateOrder] = [.dayFirst, .monthFirst]
    return (orders.contains(dateOrder) ? [dateOrder] : orders).map {
      Form(cell: cell.resolved(by: $0), order: $0.rawValue)
    }
  }

  /// The common spellings of an integer id, to be compared with a digest when the old text is unknown.
  private static func spellings(ofInteger id: String) -> [String] {
    let whole = id.dropFirst(id.hasPrefix("+") ? 1 : 0).dropLast(id.hasSuffix(".0") ? 2 : 0)
    guard !whole.isEmpty, whole.count < maxPaddedIDLength, whole.utf8.allSatisfy({ $0 &- 0x30 < 10 }) else { return [] }
    let digits = String(whole.dropLast().drop { $0 == "0" } + whole.suffix(1))
    return (0...maxPaddedIDLength - digits.count).map { String(repeating: "0", count: $0) + digits }
      + ["+" + digits, digits + ".0"]
  }
}
