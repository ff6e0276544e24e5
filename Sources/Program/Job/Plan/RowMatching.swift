import Tables

/// Pairs the rows of a job's current input with the rows in its ledger (its stored state). It matches by id, then by
/// content, then by content with formatting ignored, and finally by request.
///
/// A `position` is the index of an input row, and a `number` is the index of a stored row.
struct RowMatching {
  /// The number of the matching stored row, for each position.
  private var numbers: [Int32]
  private var isTaken: [Bool]
  /// The number of rows that may have taken effect, and that match only by request because their cells have changed.
  private(set) var matchedByRequest = 0
  /// The positions of rows that differ from their stored rows only in spelling.
  private(set) var respelled: Set<Int> = []
  /// A new row and a stored row that may be the same, but not certainly.
  private(set) var ambiguity: Respelling.Pair?

  /// - Parameter idColumn: the current id column, numbered as in `StoredRow.idColumn`; 0 for none.
  init(_ ledger: JobLedger, _ input: JobInput, idColumn: UInt8) {
    let stored = ledger.rows
    let rows = input.rows
    numbers = [Int32](repeating: Int32(StoredRow.absent), count: rows.count)
    isTaken = stored.map { $0.flags[.added] }
    func hasID(_ number: Int) -> Bool { idColumn != 0 && stored[number].idColumn == idColumn }
    if idColumn != 0 { match(stored: { hasID($0) ? stored[$0].id : nil }, input: { rows[$0].id }) }
    match(stored: { hasID($0) ? nil : stored[$0].content }, input: { rows[$0].content })
    if input.isTaskFile, input.settings.sharesCredentials, ledger.record.settings.sharesCredentials {
      // A task's content includes its credentials, which may have been rotated.
      match(
        stored: { hasID($0) ? nil : stored[$0].request.appending(Digest(bits: UInt64(stored[$0].echo))) },
        input: { rows[$0].request.appending(Digest(bits: UInt64(rows[$0].echo))) })
    }
    let respelling = Respelling(stored: stored, input: input)
    for pair in unmatched(stored).map(respelling.pairs) ?? [] {
      numbers[pair.position] = Int32(pair.number)
      isTaken[pair.number] = true
    }
    matchByRequest(ledger, input, hasID: hasID)
    ambiguity = unmatched(stored).flatMap(respelling.ambiguity)
    // If the request template has changed, formatting alone cannot explain a changed request.
    guard input.template == ledger.record.template else { return }
    respelled = Set(
      rows.indices.filter { position in self[position].map { respelling.isRespelled($0, position) } == true })
  }

  /// The unmatched stored rows and input rows; nil if no unmatched stored row has a normalized digest.
  private func unmatched(_ stored: [StoredRow]) -> (numbers: [Int], positions: [Int])? {
    let free = stored.indices.filter { !isTaken[$0] && stored[$0].normalized.key != 0 }
    return free.isEmpty ? nil : (free, numbers.indices.filter { numbers[$0] < 0 })
  }

  /// Matches the remaining rows by their request. Such a row either differs in cells that the request does not use, or
  /// is new. It counts as the same row if all of the job's requests are unchanged, or if the user asks only for the
  /// rows that have not succeeded yet.
  private mutating func matchByRequest(_ ledger: JobLedger, _ input: JobInput, hasID: (Int) -> Bool) {
    let stored = ledger.rows
    let rows = input.rows
    let isUnchanged = input.hasRequests(of: ledger.record)
    guard isUnchanged || input.job.sendsOnlyNew || input.job.resend.safeFailures else { return }
    let candidates = stored.indices.filter { !isTaken[$0] && !hasID($0) && stored[$0].position >= 0 }
    guard !candidates.isEmpty else { return }
    var ambiguous: Set<Digest> = []
    if !isUnchanged, !input.settings.sharesCredentials || !ledger.record.settings.sharesCredentials {
      // Equal requests may belong to different accounts, so they cannot be matched.
      let requests = stored.map(\.request.bits).sorted()
      ambiguous = Set(zip(requests, requests.dropFirst()).filter(==).map { Digest(bits: $0.0) })
    }
    match(
      stored: {
        hasID($0) || stored[$0].position < 0 || ambiguous.contains(stored[$0].request) ? nil : stored[$0].request
      },
      input: { rows[$0].request })
    matchedByRequest = candidates.count { isTaken[$0] && stored[$0].flags[.mayHaveActed] }
  }

  subscript(position: Int) -> Int? { numbers[position] < 0 ? nil : Int(numbers[position]) }

  var firstNewPosition: Int? { numbers.firstIndex { $0 < 0 } }
  var hasAnyMatch: Bool { numbers.contains { $0 >= 0 } }

  func isMatched(_ number: Int) -> Bool { isTaken[number] }

  /// Among rows that are still free and have equal keys, pairs the first with the first, and so on.
  private mutating func match(stored storedKey: (Int) -> Digest?, input inputKey: (Int) -> Digest) {
    var stored = isTaken.indices.compactMap { number in
      isTaken[number] ? nil : storedKey(number).map { ($0.bits, number) }
    }[...]
    guard !stored.isEmpty else { return }
    var rows = numbers.indices.compactMap { numbers[$0] < 0 ? (inputKey($0).bits, $0) : nil }[...]
    // Most reruns only append rows, and need no sorting.
    var isSorted = false
    while let (old, number) = stored.first, let (new, position) = rows.first {
      if old != new, !isSorted {
        stored.sort(by: <)
        rows.sort(by: <)
        isSorted = true
        continue
      }
      if old == new {
        numbers[position] = Int32(number)
        isTaken[number] = true
      }
      if old <= new { stored = stored.dropFirst() }
      if new <= old { rows = rows.dropFirst() }
    }
  }
}
