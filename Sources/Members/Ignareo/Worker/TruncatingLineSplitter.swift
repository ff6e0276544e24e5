/// Splits a process's output into lines, regardless of chunk boundaries, and truncates each line to a maximum length.
/// Skips empty lines, and strips a carriage return before the line break.
struct TruncatingLineSplitter {
  private let limit: Int
  private var line: [UInt8] = []
  private var isTruncated = false

  /// - Parameter limit: the maximum number of bytes kept of each line.
  init(limit: Int) { self.limit = limit }

  /// Consumes a chunk of output, and calls `body` with each completed line.
  mutating func feed(_ bytes: Span<UInt8>, _ body: (String) -> Void) {
    var start = 0
    for index in bytes.indices where bytes[index] == 0x0a {
      append(bytes.extracting(start..<index))
      finish(body)
      start = index + 1
    }
    append(bytes.extracting(start..<bytes.count))
  }

  /// Emits the buffered line. Call this at the end of the output, where the last line may lack a line break.
  mutating func finish(_ body: (String) -> Void) {
    if line.last == 0x0d { line.removeLast() }
    if !line.isEmpty { body(String(decoding: line, as: UTF8.self) + (isTruncated ? "…" : "")) }
    line.removeAll(keepingCapacity: true)
    isTruncated = false
  }

  private mutating func append(_ piece: Span<UInt8>) {
    let remainingCapacity = limit - line.count
    if piece.count > remainingCapacity { isTruncated = true }
    piece.extracting(first: min(remainingCapacity, piece.count)).withUnsafeBufferPointer { line.append(contentsOf: $0) }
  }
}
