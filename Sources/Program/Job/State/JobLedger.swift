/// Everything that a job remembers, but for the text of its requests and results.
struct JobLedger: Equatable, Sendable {
  var record: JobRecord
  var rows: [StoredRow] = []

  var hasSideEffects: Bool { rows.contains { $0.flags[.sideEffects] } }

  /// The numbers of the input's rows, by position.
  var inputOrder: [Int] {
    var order = [Int](repeating: 0, count: rows.count { $0.position >= 0 })
    for number in rows.indices where rows[number].position >= 0 { order[Int(rows[number].position)] = number }
    return order
  }

  /// The numbers of the open round's rows, by their index in its batch.
  var members: [Int] {
    guard record.round?.isCopied == true else { return inputOrder.filter { rows[$0].flags[.inRound] } }
    return rows.indices.filter { rows[$0].flags[.inRound] }.sorted { (rows[$0].index, $0) < (rows[$1].index, $1) }
  }

  mutating func closeRound() {
    record.round = nil
    for number in rows.indices { rows[number].flags[.inRound] = false }
  }
}
