/// A one-line display of a batch's progress: a bar, finished and total tasks, rate, remaining time and failures.
///
///     ███████████▌         1,180/2,048  58%  3,110/s  0 s left  3 failed
///
/// While results keep adding tasks, a bar or a percentage would move backward, so the line has neither:
///
///     1,180/2,048 so far (the total grows)  3,110/s  3 failed
///
/// On a narrow terminal, the bar shrinks first, and then the least important parts are dropped. The line never wraps.
struct ProgressBar: Equatable {
  var total: Int
  var done: Int
  var failed: Int
  var ratePerSecond: Double?
  var secondsLeft: Double?
  /// The reason why the batch is not progressing, if the coordinator reports one.
  var waitingFor: String?
  var isGrowing = false
  /// The most common cause of failed tasks.
  var cause: String?
  /// The most common cause of the failed attempts that are being retried.
  var retrying: String?
  var download: Download?

  struct Download: Equatable {
    var bytes: Int
    /// Known once every unfinished task is receiving a file of known length.
    var total: Int?
    var bytesPerSecond: Int?
  }

  /// The parts of the line, from least to most important.
  private enum Part: Comparable { case rate, percent, timeLeft, byteRate, retrying, bytes, failed, waiting, counts }

  static let maxBarWidth = 30
  static let minBarWidth = 8

  /// - Parameter width: the terminal's width. The last column stays empty, because some terminals wrap as soon as it is
  ///   filled.
  func line(width: Int) -> String {
    let availableWidth = max(0, width - 1)
    var parts = self.parts
    var text: String { parts.map(\.text).joined(separator: "  ") }
    // The reason for a wait is truncated rather than dropped.
    while text.count > availableWidth, let least = parts.map(\.kind).min(), least < .waiting {
      parts.removeAll { $0.kind == least }
    }
    let bar = min(Self.maxBarWidth, availableWidth - text.count - 2)
    let line = bar >= Self.minBarWidth && !isGrowing ? self.bar(width: bar) + "  " + text : text
    return String(line.prefix(availableWidth))
  }

  /// The progress as text without a bar, for logs.
  var logText: String { parts.map(\.text).joined(separator: ", ") }

  private var parts: [(kind: Part, text: String)] {
    let counts = "\(Quantity.count(done))/\(Quantity.count(total))"
    let size = download?.total.map { " of \(Quantity.bytes($0))" } ?? ""
    let causeSuffix = cause.map { " (\($0))" } ?? ""
    let all: [(Part, String?)] = [
      (.counts, isGrowing ? counts + " so far (the total grows)" : counts),
      (.percent, isGrowing ? nil : "\(percent)%"),
      (.rate, ratePerSecond.map(Quantity.rate)),
      (.bytes, download.map { "\(Quantity.bytes($0.bytes))\(size)" }),
      (.byteRate, download?.bytesPerSecond.map { "\(Quantity.bytes($0))/s" }),
      (.timeLeft, done < total ? secondsLeft.map { "\(Quantity.span(seconds: $0)) left" } : nil),
      (.failed, failed > 0 ? "\(Quantity.count(failed)) failed\(causeSuffix)" : nil),
      (.retrying, retrying.map { "retrying after \($0)" }),
      (.waiting, waitingFor.map { "waiting for \($0)" }),
    ]
    return all.compactMap { kind, text in text.map { (kind, Table.printable($0)) } }
  }

  /// Rounded down, so that 100% appears only when the batch is done.
  private var percent: Int { Int(fractionDone * 100) }
  /// The completed fraction, from 0 to 1. It is 0 for an empty batch that is waiting for its first task.
  private var fractionDone: Double {
    guard total > 0 else { return waitingFor == nil ? 1 : 0 }
    let tasks = Double(done) / Double(total)
    guard let download, let size = download.total, size > 0 else { return tasks }
    // Count progress by bytes if that is further along, but stay below 100% until the tasks are done.
    return max(tasks, min(0.99, Double(download.bytes) / Double(size)))
  }

  /// Draws the bar with block characters, at a resolution of one eighth of a column.
  func bar(width: Int) -> String {
    let eighths = Int(fractionDone * Double(width * 8))
    let filled = min(width, max(0, eighths / 8))
    let partialBlock = filled < width ? Self.partialBlocks[max(0, eighths) % 8] : ""
    let text = String(repeating: "█", count: filled) + partialBlock
    return text + String(repeating: "░", count: width - text.count)
  }

  private static let partialBlocks = ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"]
}
