/// Compares and searches bytes for string literals without allocating.
extension ArraySlice<UInt8> {
  func equals(_ text: StaticString) -> Bool { count == text.utf8CodeUnitCount && has(text, at: startIndex) }

  /// Returns the index just after the first occurrence of `text`, which must not be empty.
  func offset(after text: StaticString) -> Int? {
    var remaining = self
    while let start = remaining.firstIndex(of: text.utf8Start.pointee) {
      if has(text, at: start) { return start + text.utf8CodeUnitCount }
      remaining = remaining[(start + 1)...]
    }
    return nil
  }

  /// Whether `text` occurs at `index`.
  @inline(__always)
  func has(_ text: StaticString, at index: Int) -> Bool {
    // Guarded by: a literal lives as long as the program.
    let count = text.utf8CodeUnitCount
    return count <= endIndex - index && (0..<count).allSatisfy { self[index + $0] == text.utf8Start[$0] }
  }
}
