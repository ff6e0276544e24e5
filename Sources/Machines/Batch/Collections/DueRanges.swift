/// Tasks for which a moment comes, in milliseconds after their batch's acceptance. Those that follow one another and
/// have the same moment take 16 bytes together: most of a batch have.
struct DueRanges: Sendable {
  struct Part: Comparable, Sendable {
    let due: Int64
    var first: UInt32
    /// Behind the last one.
    var end: UInt32

    static func < (left: Part, right: Part) -> Bool { (left.due, left.first) < (right.due, right.first) }

    /// The same of tasks that stand so much further behind, and were accepted so much later.
    func moved(by places: Int, later milliseconds: Int64) -> Part {
      Part(due: due + milliseconds, first: first + UInt32(places), end: end + UInt32(places))
    }
  }

  private(set) var parts: [Part] = []

  var isEmpty: Bool { parts.isEmpty }

  /// - Parameter index: greater than all before.
  mutating func append(_ index: Int, due: Int64) {
    if let last = parts.last, last.due == due, last.end == index {
      parts[parts.count - 1].end += 1
    } else {
      parts.append(Part(due: due, first: UInt32(index), end: UInt32(index + 1)))
    }
  }

  /// - Parameter part: behind all before.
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

  /// Tasks from this one on were accepted so much later than the batch.
  mutating func delay(from index: Int, by milliseconds: Int64) {
    if let place = parts.lastIndex(where: { $0.first < index }), parts[place].end > index {
      // It goes on over what came before.
      var later = parts[place]
      (parts[place].end, later.first) = (UInt32(index), UInt32(index))
      parts.insert(later, at: place + 1)
    }
    for place in parts.indices.reversed() {
      guard parts[place].first >= index else { return }
      parts[place] = parts[place].moved(by: 0, later: milliseconds)
    }
  }

  /// Takes away those from this one on.
  mutating func shorten(to count: Int) {
    while let last = parts.last, last.end > count {
      guard last.first < count else {
        parts.removeLast()
        continue
      }
      parts[parts.count - 1].end = UInt32(count)
    }
  }
}
