/// Estimates the journal space needed for the results that a batch has yet to write. The coordinator reserves this
/// space, and refuses submissions that would not fit.
///
/// The initial estimate is based on the sizes of the tasks. Once there are enough results, their mean size is used
/// instead. A few large results could then inflate the estimate until all submissions are refused. So each result is
/// assumed to be at most slightly larger than its task. That bound is called the ceiling.
package struct ExpectedResults: Sendable {
  /// The ceiling for one task's result. Tasks finish in any order, so a ceiling is stored for each task. It is encoded
  /// in one byte, as a floating-point number with a four-bit mantissa and an error of at most 3%.
  struct Size: Sendable {
    static let zero = Size(code: 0)

    private let code: UInt8

    private init(code: UInt8) { self.code = code }

    init(taskBytes: Int) {
      let bytes = taskBytes + ceilingOverhead
      // Keep the top five bits, rounded to nearest. The mantissa's leading 1 (16) carries into the exponent field, so a
      // code of 0 would stand for 256 bytes. No task has that code, because `bytes` is at least 512.
      let exponent = Int.bitWidth - bytes.leadingZeroBitCount - 5
      let mantissa = (bytes + 1 << (exponent - 1)) >> exponent
      code = UInt8(clamping: (exponent - 5) << 4 + mantissa)
    }

    /// The decoded size. The low four bits of `code` are the mantissa without its leading 1, and the high four bits are
    /// the exponent.
    var bytes: Int { code == 0 ? 0 : Int(code & 15 | 16) << (Int(code >> 4) + 4) }
  }

  /// The ceiling for a result is the size of its task plus this many bytes.
  private static let ceilingOverhead = 512
  /// The number of results needed before their mean size is used.
  private static let minResultsForMean = 100

  /// Indexed by task. Zero for a task that already has a result.
  private var sizes: [Size] = []
  /// The number of nonzero `sizes`.
  private var unfinishedCount = 0
  /// The sum of `sizes`, in bytes.
  private var ceiling = 0
  private var resultCount = 0
  private var resultBytes = 0
  /// The sum of the `sizes` that the finished tasks had.
  private var finishedCeiling = 0

  package init() {}

  /// The estimated size of the results that are still to come.
  package var bytes: Int {
    guard resultCount >= Self.minResultsForMean else {
      // Assume that each result is the size of its task plus `resultOverhead`.
      return ceiling - unfinishedCount * (Self.ceilingOverhead - Footprint.resultOverhead)
    }
    // Small tasks with small results do not imply that larger tasks will have equally small results. So add the amount
    // by which the unfinished tasks are larger than the average finished task.
    let growth = max(0, ceiling - unfinishedCount * (finishedCeiling / resultCount))
    return min(ceiling, unfinishedCount * (resultBytes / resultCount) + growth)
  }

  /// Updates the estimate for a chunk of journal records. Task records increase it, and result records reduce it.
  package mutating func update(with chunk: LogChunk) {
    for size in chunk.expectedResults { append(size) }
    if !chunk.indexes.isEmpty { finish(chunk.indexes, recordBytes: chunk.bytes.count) }
  }

  /// Keeps only the first `count` tasks.
  package mutating func truncate(to count: Int) {
    while sizes.count > count { subtract(sizes.removeLast()) }
  }

  mutating func append(_ size: Size) {
    sizes.append(size)
    unfinishedCount += 1
    ceiling += size.bytes
  }

  /// - Parameter recordBytes: the total size of these tasks' result records.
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
