/// The estimated size of the results that a batch has yet to write.
///
/// The first estimate comes from the sizes of the tasks. Once there are enough results, their mean replaces it, up to a
/// ceiling: a few large results must not make the coordinator refuse every producer.
package struct ExpectedResults: Sendable {
  /// The ceiling of one task's result. Tasks finish in any order, so each keeps its own, in one byte: a floating-point
  /// number with four bits of mantissa, which is off by 3% at most.
  struct Size: Sendable {
    static let zero = Size(code: 0)

    private let code: UInt8

    private init(code: UInt8) { self.code = code }

    init(taskBytes: Int) {
      let bytes = taskBytes + ceilingOverhead
      let exponent = Int.bitWidth - bytes.leadingZeroBitCount - 5
      let mantissa = (bytes + 1 << (exponent - 1)) >> exponent
      code = UInt8(clamping: (exponent - 5) << 4 + mantissa)
    }

    var bytes: Int { code == 0 ? 0 : Int(code & 15 | 16) << (Int(code >> 4) + 4) }
  }

  private static let ceilingOverhead = 512
  private static let resultsForMean = 100

  /// By task index; zero for a task that has its result.
  private var sizes: [Size] = []
  /// The number and the sum of the `sizes` that are not zero.
  private var unfinishedCount = 0
  private var ceiling = 0
  private var resultCount = 0
  private var resultBytes = 0
  /// The sum of the `sizes` that the finished tasks had.
  private var finishedCeiling = 0

  package init() {}

  package var bytes: Int {
    guard resultCount >= Self.resultsForMean else {
      return ceiling - unfinishedCount * (Self.ceilingOverhead - Footprint.resultOverhead)
    }
    // The results of small tasks are no evidence that those of larger tasks will be as small.
    let growth = max(0, ceiling - unfinishedCount * (finishedCeiling / resultCount))
    return min(ceiling, unfinishedCount * (resultBytes / resultCount) + growth)
  }

  /// Adds the tasks of a chunk, or subtracts its results.
  package mutating func update(with chunk: LogChunk) {
    for size in chunk.expectedResults { append(size) }
    if !chunk.indexes.isEmpty { finish(chunk.indexes, recordBytes: chunk.bytes.count) }
  }

  /// Forgets all but so many tasks.
  package mutating func truncate(to count: Int) {
    while sizes.count > count { subtract(sizes.removeLast()) }
  }

  mutating func append(_ size: Size) {
    sizes.append(size)
    unfinishedCount += 1
    ceiling += size.bytes
  }

  /// - Parameter recordBytes: of all these tasks' results.
  mutating func finish(_ indexes: some Collection<UInt32>, recordBytes: Int) {
    for index in indexes {
      let size = exchange(&sizes[Int(index)], with: .zero)
      subtract(size)
      finishedCeiling += size.bytes
    }
    resultCount += indexes.count
    resultBytes += recordBytes
  }

  private mutating func subtract(_ size: Size) {
    guard size.bytes > 0 else { return }
    unfinishedCount -= 1
    ceiling -= size.bytes
  }
}
