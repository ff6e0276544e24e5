/// The estimated size of the results that a batch has yet to write.
///
/// Tasks finish in any order, so each has its own estimate, which takes one byte.
package struct ExpectedResults: Sendable {
  /// A floating-point number with four bits of mantissa, which is off by 3% at most.
  struct Size: Sendable {
    static let zero = Size(code: 0)

    private let code: UInt8

    private init(code: UInt8) { self.code = code }

    init(taskBytes: Int) {
      let bytes = taskBytes + Footprint.resultOverhead
      let exponent = Int.bitWidth - bytes.leadingZeroBitCount - 5
      let mantissa = (bytes + 1 << (exponent - 1)) >> exponent
      code = UInt8(clamping: (exponent - 5) << 4 + mantissa)
    }

    var bytes: Int { code == 0 ? 0 : Int(code & 15 | 16) << (Int(code >> 4) + 4) }
  }

  /// By task index; zero for a task that has its result.
  private var sizes: [Size] = []
  package private(set) var bytes = 0

  package init() {}

  /// Adds the tasks of a chunk, or subtracts its results.
  package mutating func update(with chunk: LogChunk) {
    sizes += chunk.expectedResults
    for size in chunk.expectedResults { bytes += size.bytes }
    for index in chunk.indexes { finish(Int(index)) }
  }

  /// Forgets all but so many tasks.
  package mutating func truncate(to count: Int) {
    while sizes.count > count { bytes -= sizes.removeLast().bytes }
  }

  mutating func append(_ size: Size) {
    sizes.append(size)
    bytes += size.bytes
  }

  mutating func finish(_ index: Int) { bytes -= exchange(&sizes[index], with: .zero).bytes }
}
