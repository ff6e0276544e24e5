extension [UInt8] {
  /// Creates an array in which each byte is the low byte of `value(offset)`. This module is built with optimization,
  /// because an unoptimized `map` takes 0.3 s per megabyte.
  package init(count: Int, value: (Int) -> Int) { self = (0..<count).map { UInt8(truncatingIfNeeded: value($0)) } }
}

extension String {
  /// Repeats one ASCII character. Faster than `init(repeating:count:)`, which appends characters one by one.
  package init(filledWith character: Character, count: Int) {
    self.init(decoding: [UInt8](repeating: character.asciiValue!, count: count), as: UTF8.self)
  }
}
