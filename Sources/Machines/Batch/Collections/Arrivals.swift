/// When the tasks of a batch arrived, in milliseconds after its acceptance. It has one entry for each addition.
struct Arrivals: Sendable {
  private var entries = Pieces<(first: Int, milliseconds: Int64)>()

  /// - Parameter index: of the addition's first task; not less than that of any earlier one.
  mutating func add(from index: Int, at milliseconds: Int64) {
    if entries.last?.milliseconds ?? 0 != milliseconds { entries.append((index, milliseconds)) }
  }

  subscript(index: Int) -> Int64 {
    var (low, high) = (0, entries.count)
    while low < high {
      let middle = (low + high) / 2
      if entries[middle].first <= index { low = middle + 1 } else { high = middle }
    }
    return low == 0 ? 0 : entries[low - 1].milliseconds
  }
}
