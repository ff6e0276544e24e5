/// The last lines that a task has printed. Only whole lines are dropped, because a secret whose start was cut off could
/// no longer be recognized and redacted.
struct OutputTail {
  private var lines: ArraySlice<String> = []
  private var byteCount = 0

  /// Nil if the task has printed nothing.
  var text: String? { lines.isEmpty ? nil : lines.joined(separator: "\n") }

  mutating func append(_ line: String) {
    lines.append(line)
    byteCount += line.utf8.count + 1
    while byteCount > Limits.workerOutputBytes, let first = lines.popFirst() { byteCount -= first.utf8.count + 1 }
  }
}
