/// The last lines that a task has printed. Lines are dropped whole, so that no secret loses the start that masks it.
struct OutputTail {
  private var lines: ArraySlice<String> = []
  private var byteCount = 0

  /// Nil if it has printed nothing.
  var text: String? { lines.isEmpty ? nil : lines.joined(separator: "\n") }

  mutating func append(_ line: String) {
    lines.append(line)
    byteCount += line.utf8.count + 1
    while byteCount > Limits.workerOutputBytes, let first = lines.popFirst() { byteCount -= first.utf8.count + 1 }
  }
}
