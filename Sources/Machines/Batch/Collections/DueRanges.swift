/// Maps task indexes to due times, such as the end of a delay or a deadline, in milliseconds after the batch was
/// accepted. Consecutive tasks usually have the same due time, so they are stored as one range of 16 bytes.
struct DueRanges: Sendable {
  /// A range of task indexes with the same due time.
  struct Part: Comparable, Sendable {
    let due: Int64
    var first: UInt32
    /// One past the last index.
    var end: UInt32

    static func < (left: Part, right: Part) -> Bool { (left.due, left.first) < (right.due, right.first) }

    /// Returns a copy with the indexes increased by `offset` and the due time postponed by `milliseconds`.
    func moved(by offset: Int, later milliseconds: Int64) -> Part {
      Part(due: due + milliseconds, first: first + UInt32(offset), end: end + UInt32(offset))
    }
  }

  private(set) var parts: [Part] = []

  var isEmpty: Bool { parts.isEmpty }

  /// - Parameter index: must be greater than all indexes appended so far.
  mutating func append(_ index: Int, due: Int64) {
    if let last = parts.last, last.due == due, last.end == index {
      parts[parts.count - 1].end += 1
    } else {
      parts.append(Part(due: due, first: UInt32(index), end: UInt32(index + 1)))
    }
  }

  /// - Parameter part: must start after all ranges appended so far.
  mutating func append(_ part: Part) { parts.append(part) }

  func due(of index: UInt32) -> Int64? {
    var range = parts.indices
    while !range.isEmpty {
      let middle = range.lowerBound + range.count / 2
      if (parts[middle].first..<parts[middle].end).contains(index) { return parts[middle].due }
      range = index < parts[middle].first ? range.lowerBound..<middle : middle + 1..<range.upperBound
    }
    return nil
  }

  /// Postpones the due times of the tasks from `index` on, because those tasks were accepted `milliseconds` later than
  /// the batch.
  mutating func delay(from index: Int, by milliseconds: Int64) {
    if let position = parts.lastIndex(where: { $0.first < index }), parts[position].end > index {
      // This range starts before `index` and extends past it, so split it.
      var later = parts[position]
      parts[position].end = UInt32(index)
      later.first = UInt32(index)
      parts.insert(later, at: position + 1)
    }
    for position in parts.indices.reversed() {
      guard parts[position].first >= index else { return }
      parts[position] = parts[position].moved(by: 0, later: milliseconds)
    }
  }

  /// Removes the tasks whose index is `count` or greater.
  mutating func truncate(to count: Int) {
    while let last = parts.last, last.end > count {
      guard last.first < count else {
        parts.removeLast()
        continue
      }
      parts[parts.count - 1].end = UInt32(count)
    }
  }
}
