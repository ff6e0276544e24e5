/// A sparse index from record numbers to offsets in a journal log. It has one entry for about every 8 KiB, and a reader
/// scans forward from the nearest entry. The first 64 MiB have one entry for about every 2 KiB, because reading a
/// single record costs a read from one entry to the next.
///
/// An entry takes 12 bytes, which amounts to 5 MB for ten million records of 300 bytes.
package struct SparseIndex: Sendable {
  package struct Entry: Equatable, Sendable {
    package let number: Int
    package let offset: Int

    package init(number: Int, offset: Int) {
      self.number = number
      self.offset = offset
    }
  }

  private var numbers: [UInt32] = []
  private var offsets: [UInt64] = []

  package init() {}

  /// Adds an entry for the record, unless it is too close to the previous entry. Record numbers must ascend.
  package mutating func add(_ number: Int, at offset: Int) {
    let spacing = offset < RecordLimits.denselyIndexedBytes ? RecordLimits.denseIndexSpacing : RecordLimits.indexSpacing
    if let last = offsets.last, offset - Int(last) < spacing { return }
    numbers.append(UInt32(number))
    offsets.append(UInt64(offset))
  }

  /// The last entry at or before the record, or the start of the log if there is none.
  package func entry(_ number: Int) -> Entry {
    let next = partitionPoint(number)
    guard next > 0 else { return Entry(number: 0, offset: 0) }
    return Entry(number: Int(numbers[next - 1]), offset: Int(offsets[next - 1]))
  }

  /// Estimates the offset of a record by interpolation.
  ///
  /// - Parameter end: the number of records, and the length of the log.
  package func estimatedOffset(of number: Int, end: Entry) -> Int {
    guard number < end.number else { return end.offset }
    let start = entry(number)
    let next = partitionPoint(number)
    let stop = next < numbers.count ? Entry(number: Int(numbers[next]), offset: Int(offsets[next])) : end
    return start.offset + (stop.offset - start.offset) * (number - start.number) / (stop.number - start.number)
  }

  /// For each wanted record, the byte range that contains it. `wanted` must ascend, and `end` is the length of the log.
  ///
  /// - Parameter hint: a record position from an earlier read, which may be closer than the nearest entry.
  package func spans(of wanted: [Int], from hint: Entry?, to end: Int) -> [Range<Int>] {
    var next = 0
    return wanted.map { number in
      // Nearby records often lie between the same two entries, which saves a binary search.
      if next == 0 || next < numbers.count && Int(numbers[next]) <= number { next = partitionPoint(number) }
      var start = next == 0 ? 0 : Int(offsets[next - 1])
      if let hint, hint.number <= number { start = max(start, hint.offset) }
      return start..<max(start, next < numbers.count ? Int(offsets[next]) : end)
    }
  }

  /// The first record from `first` on that has more than `size` bytes, among those that begin within about `reach`
  /// bytes. That needs no read, because a record that exceeds the spacing is always the last before an entry.
  ///
  /// - Parameter end: the number that the next record will have, and the length of the log.
  /// - Returns: its number, and its size together with that of the small records since the previous entry.
  package func firstRecord(largerThan size: Int, from first: Int, within reach: Int, end: Entry)
    -> (number: Int, bytes: Int)?
  {
    var next = partitionPoint(first)
    var start = next == 0 ? 0 : Int(offsets[next - 1])
    let limit = start + reach
    while start <= limit, next <= numbers.count {
      let stop = next < numbers.count ? Entry(number: Int(numbers[next]), offset: Int(offsets[next])) : end
      if stop.offset - start > size { return (stop.number - 1, stop.offset - start) }
      start = stop.offset
      next += 1
    }
    return nil
  }

  /// Removes the entries at or after `offset`.
  package mutating func truncate(at offset: Int) {
    while let last = offsets.last, Int(last) >= offset {
      offsets.removeLast()
      numbers.removeLast()
    }
  }

  /// The number of entries whose record number is at most `number`.
  private func partitionPoint(_ number: Int) -> Int {
    var low = 0
    var high = numbers.count
    while low < high {
      let middle = (low + high) / 2
      if Int(numbers[middle]) <= number { low = middle + 1 } else { high = middle }
    }
    return low
  }
}
