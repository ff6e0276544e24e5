/// Asserts a property in a fuzz target. A failure crashes the process, so that libFuzzer saves the input.
func require(_ holds: Bool, _ property: @autoclosure () -> String, file: StaticString = #file, line: UInt = #line) {
  if !holds { fatalError(property(), file: file, line: line) }
}

func unwrap<Value>(
  _ value: Value?, _ property: @autoclosure () -> String, file: StaticString = #file, line: UInt = #line
) -> Value {
  guard let value else { fatalError(property(), file: file, line: line) }
  return value
}

/// Copies libFuzzer's input into an array.
func input(_ start: UnsafePointer<UInt8>?, _ count: Int) -> [UInt8] {
  Array(UnsafeBufferPointer(start: start, count: count))
}

/// A way to split an input into the chunks that a streaming parser receives. Each chunk is a separate array, so that
/// AddressSanitizer detects a read past its end.
enum Chunking {
  case whole, uneven
  /// One byte at a time for the first `maxSingleByteChunks` bytes, and then the remainder as one chunk, which keeps
  /// long inputs fast.
  case single

  /// Splits the input. The `uneven` chunk sizes are derived from a hash of the input, so that a crash is reproducible.
  func chunks(_ bytes: [UInt8]) -> [[UInt8]] {
    switch self {
    case .whole: return [bytes]
    case .single:
      let rest = Array(bytes.dropFirst(Self.maxSingleByteChunks))
      return bytes.prefix(Self.maxSingleByteChunks).map { [$0] } + (rest.isEmpty ? [] : [rest])
    case .uneven:
      var hash: UInt64 = 0xcbf2_9ce4_8422_2325
      for byte in bytes { hash = (hash ^ UInt64(byte)) &* 0x0100_0000_01b3 }
      var chunks: [[UInt8]] = []
      var offset = 0
      while offset < bytes.count {
        hash = hash &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        let end = min(bytes.count, offset + 1 + Int(hash >> 33 % 29))
        chunks.append(Array(bytes[offset..<end]))
        offset = end
      }
      return chunks
    }
  }

  private static let maxSingleByteChunks = 300
}
