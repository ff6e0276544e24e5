/// A job's stored state, except for the text of its requests and results.
///
/// It has a row for each input row and each added task (a child task that a result created). A row's number is its
/// index in `rows`, and its position is its index in the input. A round is one batch of the job, and is open until its
/// results are stored.
struct JobLedger: Equatable, Sendable {
  /// The maximum number of batches that are checked for retries by other clients. Each costs a request in every run.
  private static let maxTrackedBatches = 1_000
  /// The maximum number of superseded batches that are checked in the same way.
  private static let maxTrackedFormerBatches = 20

  var record: JobRecord
  var rows: [StoredRow] = []

  var hasSideEffects: Bool { rows.contains { $0.flags[.sideEffects] } }

  /// The numbers of the input's rows, by position.
  var inputOrder: [Int] {
    var order = [Int](repeating: 0, count: rows.count { $0.position >= 0 })
    for number in rows.indices where rows[number].position >= 0 { order[Int(rows[number].position)] = number }
    return order
  }

  /// The input's rows, and then the tasks that results added.
  var outputOrder: [Int] { inputOrder + rows.indices.filter { rows[$0].flags[.added] && rows[$0].isInOutput } }

  /// The indexes that these rows have in the output.
  func outputIndexes(of numbers: [Int]) -> [Int32] {
    var indexes = [Int32](repeating: Int32(StoredRow.absent), count: rows.count)
    for (index, number) in outputOrder.enumerated() { indexes[number] = Int32(index) }
    return numbers.map { indexes[$0] }
  }

  /// The numbers of the open round's rows, by their index in its batch.
  var roundRowNumbers: [Int] {
    // A batch has its tasks in input order, unless they were copied from an earlier batch, whose order they keep.
    guard record.round?.isCopied == true else { return inputOrder.filter { rows[$0].flags[.inRound] } }
    return rows.indices.filter { rows[$0].flags[.inRound] }.sorted { (rows[$0].index, $0) < (rows[$1].index, $1) }
  }

  /// Maps batch id and task index to a row number, for the batches in `record.batches`.
  var trackedTasks: [String: [Int: Int]] {
    var tasks: [String: [Int: Int]] = [:]
    for (number, row) in rows.enumerated() where row.batch != 0 {
      if let id = record.batches[row.batch] { tasks[id, default: [:]][Int(row.index)] = number }
    }
    return tasks
  }

  /// The initial row for an added task. It returns the same parts of the response as the first of `members`, which are
  /// the row numbers of its batch.
  func addedRow(after members: [Int]) -> StoredRow {
    var row = StoredRow(flags: hasSideEffects ? [.added, .sideEffects] : .added)
    if let first = members.first(where: { $0 >= 0 }) { row.fetched = rows[first].fetched }
    return row
  }

  /// Records which batch has the latest tasks of these rows, and forgets the batches that no row needs. The batches of
  /// unsuccessful rows are tracked, because another client may retry their tasks.
  ///
  /// - Parameter id: nil if no other client can reach the batch.
  mutating func track(_ numbers: some Sequence<Int>, in id: String?) {
    // Rows refer to a batch by a small number, where 0 means none. Reuse this batch's number, or take the next one.
    let batchNumber = record.batches.first { $0.value == id }?.key ?? (record.batches.keys.max() ?? 0) &+ 1
    record.batches[batchNumber] = id
    // `former` collects the batches in which rows failed before they failed again in this one.
    var former: Set<UInt32> = []
    for number in numbers {
      let old = exchange(&rows[number].batch, with: id == nil || rows[number].outcome == .ok ? 0 : batchNumber)
      if rows[number].batch != 0, old != batchNumber { former.insert(old) }
    }
    let formerIDs = Set(record.formerBatches + former.compactMap { record.batches[$0] })
    // Keep only the newest batches that a row still refers to.
    let needed = Set(Set(rows.lazy.map(\.batch).filter { $0 != 0 }).sorted().suffix(Self.maxTrackedBatches))
    for number in rows.indices where rows[number].batch != 0 && !needed.contains(rows[number].batch) {
      rows[number].batch = 0
    }
    record.batches = record.batches.filter { needed.contains($0.key) }
    record.formerBatches = needed.isEmpty ? [] : formerIDs.sorted().suffix(Self.maxTrackedFormerBatches)
    // Keep the batches that the coordinator has lost, even if no row waits for them, because a batch that reappears
    // must be canceled.
    record.missingRounds = record.missingRounds.filter { $0.batch != nil }.suffix(Self.maxTrackedBatches)
  }

  mutating func closeRound() {
    record.round = nil
    for number in rows.indices { rows[number].flags[.inRound] = false }
  }
}
