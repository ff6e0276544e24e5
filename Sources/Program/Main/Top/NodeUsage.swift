import JSON

/// A row of `usage` in the coordinator's event stream. The figures that the node does not report are nil.
struct NodeUsage {
  let slot: Int
  /// The severity of the node's `problem`: 0 for none, 1 for a warning, 2 for an error.
  let severity: Int
  let rate: Double?
  let cores: Double?
  let memoryBytes: Int?
  /// The least free space among the node's directory stores.
  let freeBytes: Int?

  init?(_ row: JSONValue) {
    guard let values = row.elements, values.count >= 2, let slot = values[0].int, let severity = values[1].int else {
      return nil
    }
    func value(at index: Int) -> JSONValue? { values.dropFirst(index).first }
    func bytes(at index: Int) -> Int? { value(at: index)?.double.map { Int((max(0, min($0, 1e10)) * 1e6).rounded()) } }
    (self.slot, self.severity) = (slot, severity)
    (rate, cores) = (value(at: 2)?.double, value(at: 3)?.double.map { $0 / 100 })
    (memoryBytes, freeBytes) = (bytes(at: 4), bytes(at: 5))
  }
}
