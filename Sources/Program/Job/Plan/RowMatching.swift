import Tables

/// Pairs the rows of a job's current input with the rows in its ledger (its stored state), so that a rerun knows which
/// rows it has already sent.
///
/// Matching takes four passes, each over the rows that are still unpaired:
/// 1. by id, if the job has an id column;
/// 2. by content, which is a digest of the row's cells;
/// 3. by content with formatting ignored, because a spreadsheet may have rewritten `007` as `7`;
/// 4. by the request that the row produces.
///
/// A `position` is the index of an input row, and a `number` is the index of a stored row.
struct RowMatching {
  /// The number of the matching stored row for each position; -1 if there is none.
  private var numbers: [Int32]
  /// For each stored row, whether it is paired. Child tasks that results added have no input row, so they start as
  /// taken.
  private var isTaken: [Bool]
  /// How many rows were paired only by request, counting just those that may have taken effect.
  private(set) var matchedByRequest = 0
  /// The positions of rows that differ from their stored rows only in formatting.
  private(set) var reformattedPositions: Set<Int> = []
  /// A new row and a stored row that may be the same, but not certainly.
  private(set) var ambiguity: ReformatMatcher.Pair?

  /// - Parameter idColumn: the 1-based index of the current id column among those that the job has used; 0 for none.
  init(_ ledger: JobLedger, _ input: JobInput, idColumn: UInt8) {
    let stored = ledger.rows
    let rows = input.rows
    numbers = [Int32](repeating: Int32(StoredRow.absent), count: rows.count)
    isTaken = stored.map { $0.flags[.added] }
    // A stored row with an id from the current id column can match only by that id.
    func hasID(_ number: Int) -> Bool { idColumn != 0 && stored[number].idColumn == idColumn }
    if idColumn != 0 { match(stored: { hasID($0) ? stored[$0].id : nil }, input: { rows[$0].id }) }
    match(stored: { hasID($0) ? nil : stored[$0].content }, input: { rows[$0].content })
    if input.isTaskFile, input.settings.sharesCredentials, ledger.record.settings.sharesCredentials {
      // In a file of JSON tasks, the content includes the credentials, which may have been rotated. If all tasks share
      // their credentials, compare only the request and the hash of the task's `id` and `meta`.
      match(
        stored: { hasID($0) ? nil : stored[$0].request.appending(Digest(bits: UInt64(stored[$0].idAndMetaHash))) },
        input: { rows[$0].request.appending(Digest(bits: UInt64(rows[$0].idAndMetaHash))) })
    }
    let reformatMatcher = ReformatMatcher(stored: stored, input: input)
    for pair in unmatched(stored).map(reformatMatcher.pairs) ?? [] {
      numbers[pair.position] = Int32(pair.number)
      isTaken[pair.number] = true
    }
    matchByRequest(ledger, input, hasID: hasID)
    ambiguity = unmatched(stored).flatMap(reformatMatcher.ambiguity)
    // A changed request template also changes the requests, so no difference can then be attributed to formatting
    // alone.
    guard input.template == ledger.record.template else { return }
    reformattedPositions = Set(
      rows.indices.filter { position in self[position].map { reformatMatcher.isReformatted($0, position) } == true })
  }

  /// The unpaired stored rows that can be compared regardless of formatting, and the unpaired input rows. Nil if there
  /// is no such stored row. A `normalized.key` of 0 means that the row lacks the digest for that comparison.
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
    let hasSameRequests = input.hasRequests(of: ledger.record)
    guard hasSameRequests || input.job.sendsOnlyNew || input.job.resend.safeFailures else { return }
    // A negative position means that the row was not in the last run's input.
    let candidates = stored.indices.filter { !isTaken[$0] && !hasID($0) && stored[$0].position >= 0 }
    guard !candidates.isEmpty else { return }
    var ambiguous: Set<Digest> = []
    if !hasSameRequests, !input.settings.sharesCredentials || !ledger.record.settings.sharesCredentials {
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

  /// The number of the stored row that matches this input row; nil for a new row.
  subscript(position: Int) -> Int? { numbers[position] < 0 ? nil : Int(numbers[position]) }

  var firstNewPosition: Int? { numbers.firstIndex { $0 < 0 } }
  var hasAnyMatch: Bool { numbers.contains { $0 >= 0 } }

  func isMatched(_ number: Int) -> Bool { isTaken[number] }

  /// Pairs the unpaired rows that have equal digests, in order: the first with the first, and so on. A stored row whose
  /// closure returns nil does not take part.
  private mutating func match(stored storedKey: (Int) -> Digest?, input inputKey: (Int) -> Digest) {
    var stored = isTaken.indices.compactMap { number in
      isTaken[number] ? nil : storedKey(number).map { ($0.bits, number) }
    }[...]
    guard !stored.isEmpty else { return }
    var rows = numbers.indices.compactMap { numbers[$0] < 0 ? (inputKey($0).bits, $0) : nil }[...]
    // This is a merge join. Most reruns only append rows, so both lists are sorted only at the first mismatch.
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
