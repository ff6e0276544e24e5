extension [UInt8] {
  /// Each byte is the low byte of what `value` returns for its offset. Unoptimized, `map` takes 0.3 s for a megabyte.
  package init(count: Int, value: (Int) -> Int) { self = (0..<count).map { UInt8(truncatingIfNeeded: value($0)) } }
}

extension String {
  /// One ASCII character, repeated. `init(repeating:count:)` appends them one by one.
  package init(filledWith character: Character, count: Int) {
    self.init(decoding: [UInt8](repeating: character.asciiValue!, count: count), as: UTF8.self)
  }
}
