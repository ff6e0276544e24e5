/// The arrival time of each task of a batch, in milliseconds after the batch was accepted. Tasks that were added
/// together share one entry.
struct Arrivals: Sendable {
  /// Each entry covers the tasks from index `first` up to the next entry. Tasks before the first entry arrived at time
  /// 0.
  private var entries = ChunkedArray<(first: Int, milliseconds: Int64)>()

  /// Records that the tasks from `index` on arrived at the given time.
  ///
  /// - Parameter index: the index of the first added task. It must not be less than in any earlier call.
  mutating func add(from index: Int, at milliseconds: Int64) {
    if entries.last?.milliseconds ?? 0 != milliseconds { entries.append((index, milliseconds)) }
  }

  /// The arrival time of the task at `index`.
  subscript(index: Int) -> Int64 {
    var low = 0
    var high = entries.count
    while low < high {
      let middle = (low + high) / 2
      if entries[middle].first <= index { low = middle + 1 } else { high = middle }
    }
    return low == 0 ? 0 : entries[low - 1].milliseconds
  }
}
