import JSON

/// One node's resource usage, from a row of `usage` in the coordinator's event stream. Values that the node does not
/// report are nil.
struct NodeUsage {
  /// The number that identifies the node in the event stream.
  let slot: Int
  /// The severity of the node's `problem`: 0 for none, 1 for a warning, 2 for an error.
  let severity: Int
  let rate: Double?
  let cores: Double?
  let memoryBytes: Int?
  /// The lowest free space among the node's stores (the local directories where it saves downloads).
  let freeBytes: Int?

  init?(_ row: JSONValue) {
    guard let values = row.elements, values.count >= 2, let slot = values[0].int, let severity = values[1].int else {
      return nil
    }
    func value(at index: Int) -> JSONValue? { values.dropFirst(index).first }
    // The stream reports sizes in MB, and CPU usage in percent of one core.
    func bytes(at index: Int) -> Int? { value(at: index)?.double.map { Int((max(0, min($0, 1e10)) * 1e6).rounded()) } }
    self.slot = slot
    self.severity = severity
    rate = value(at: 2)?.double
    cores = value(at: 3)?.double.map { $0 / 100 }
    memoryBytes = bytes(at: 4)
    freeBytes = bytes(at: 5)
  }
}
