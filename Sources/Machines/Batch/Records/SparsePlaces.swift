/// Where numbered records are in a log: one offset for about 8 KiB, from which a reader counts on. The first 64 MiB
/// have one for about 2 KiB, because a scattered record costs a read from one offset to the next.
///
/// Twelve bytes each: five megabytes for ten million records of 300 bytes.
package struct SparsePlaces: Sendable {
  package struct Place: Equatable, Sendable {
    package let number: Int
    package let offset: Int

    package init(number: Int, offset: Int) { (self.number, self.offset) = (number, offset) }
  }

  private var numbers: [UInt32] = []
  private var offsets: [UInt64] = []

  package init() {}

  /// Takes note of a record, the numbers ascending.
  package mutating func note(_ number: Int, at offset: Int) {
    let spacing = offset < RecordLimits.denselyIndexedBytes ? RecordLimits.densePlaceBytes : RecordLimits.placeBytes
    if let last = offsets.last, offset - Int(last) < spacing { return }
    numbers.append(UInt32(number))
    offsets.append(UInt64(offset))
  }

  /// The last place at or before a record; the log's beginning when there is none.
  package func before(_ number: Int) -> Place {
    let next = partition(number)
    guard next > 0 else { return Place(number: 0, offset: 0) }
    return Place(number: Int(numbers[next - 1]), offset: Int(offsets[next - 1]))
  }

  /// About where a record begins, by interpolation.
  ///
  /// - Parameter end: the number of records, and the length of the log.
  package func estimatedOffset(of number: Int, end: Place) -> Int {
    guard number < end.number else { return end.offset }
    let (start, next) = (before(number), partition(number))
    let stop = next < numbers.count ? Place(number: Int(numbers[next]), offset: Int(offsets[next])) : end
    return start.offset + (stop.offset - start.offset) * (number - start.number) / (stop.number - start.number)
  }

  /// For each of these records, ascending, where it is to be looked for; up to `end` where the log's end comes first.
  ///
  /// - Parameter known: a place that a reader has found, which may be nearer.
  package func spans(of wanted: [Int], from known: Place?, to end: Int) -> [Range<Int>] {
    var next = 0
    return wanted.map { number in
      // Neighbours lie between the same two places.
      if next == 0 || next < numbers.count && Int(numbers[next]) <= number { next = partition(number) }
      var start = next == 0 ? 0 : Int(offsets[next - 1])
      if let known, known.number <= number { start = max(start, known.offset) }
      return start..<max(start, next < numbers.count ? Int(offsets[next]) : end)
    }
  }

  /// Forgets what lies at or behind an offset.
  package mutating func cut(at offset: Int) {
    while let last = offsets.last, Int(last) >= offset {
      offsets.removeLast()
      numbers.removeLast()
    }
  }

  /// How many places have a number that is not greater.
  private func partition(_ number: Int) -> Int {
    var (low, high) = (0, numbers.count)
    while low < high {
      let middle = (low + high) / 2
      if Int(numbers[middle]) <= number { low = middle + 1 } else { high = middle }
    }
    return low
  }
}
