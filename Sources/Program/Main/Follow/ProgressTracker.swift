import Clockwork
import Ignareo

/// Turns successive statuses of a batch into progress bars, with the download rate and the reason for any wait.
struct ProgressTracker {
  /// Waiting for a response is normal, so it is shown only after no progress was made for this long.
  private static let stallTime = Duration.seconds(3)
  private static let rateWindow = Duration.seconds(5)

  /// Whether the batch runs inside this process instead of on a cluster.
  private let isEmbedded: Bool
  /// The counts of finished tasks and received bytes, and when either last changed.
  private var lastAdvance: (done: Int, bytes: Int, at: Instant)?
  /// The total bytes received, sampled once per second within `rateWindow`, the oldest first.
  private var samples: [(bytes: Int, at: Instant)] = []

  init(isEmbedded: Bool) { self.isEmbedded = isEmbedded }

  mutating func bar(for batch: BatchStatus, _ downloads: DownloadMeter.Totals, at now: Instant, time: Timestamp)
    -> ProgressBar
  {
    if lastAdvance?.done != batch.done || lastAdvance?.bytes != downloads.received {
      lastAdvance = (batch.done, downloads.received, now)
    }
    var bar = ProgressBar(batch)
    bar.waitingFor = waitDescription(of: batch, stalledFor: now - (lastAdvance?.at ?? now), at: time)
    guard downloads.received > 0 else { return bar }
    let rate = rate(reaching: downloads.received, at: now)
    bar.download = ProgressBar.Download(bytes: downloads.received, bytesPerSecond: rate)
    if bar.ratePerSecond == 0 { bar.ratePerSecond = nil }
    // The total size is known only if every unfinished task is a download of known length. `sized` counts those
    // downloads, and `remaining` is the number of bytes that they still expect.
    guard !batch.isGrowing, downloads.sized > 0, downloads.sized == batch.total - batch.done else { return bar }
    bar.download?.total = downloads.received + downloads.remaining
    bar.secondsLeft = rate.flatMap { $0 > 0 ? Double(downloads.remaining) / Double($0) : nil }
    return bar
  }

  /// Records a sample, and returns the bytes per second. Nil until the samples span one second.
  private mutating func rate(reaching bytes: Int, at now: Instant) -> Int? {
    if samples.last.map({ now - $0.at >= .seconds(1) }) ?? true { samples.append((bytes, now)) }
    samples.removeAll { now - $0.at > Self.rateWindow }
    guard let oldest = samples.first, now - oldest.at >= .seconds(1) else { return nil }
    return Int(Double(bytes - oldest.bytes) / (now - oldest.at).inSeconds)
  }

  /// Describes what the batch is waiting for; nil if there is nothing worth showing.
  private func waitDescription(of batch: BatchStatus, stalledFor stall: Duration, at time: Timestamp) -> String? {
    if let error = batch.journalError { return error.isDiskFull ? "free disk space" : "the journal" }
    // `awaited` names a target host that tasks wait for, and why. Without one, use the batch's general reason for
    // waiting, but only if no task is running.
    guard let reason = batch.awaited?.reason ?? (batch.running == 0 ? batch.waitingFor : nil) else { return nil }
    let seconds = batch.until.flatMap { Timestamp(rfc3339: $0) }.map { time.duration(to: $0).inSeconds } ?? 0
    let remainingText = seconds >= 1 ? ", \(Quantity.span(seconds: seconds)) more" : ""
    let host = batch.awaited?.host ?? "a host"
    return switch reason {
    case "response":
      stall < Self.stallTime ? nil : "\(host) (no response for \(Quantity.span(seconds: stall.inSeconds)))"
    case "host_down": "\(host) (down)"
    case "backoff": batch.awaited == nil ? "the next attempt\(remainingText)" : "\(host) (backoff\(remainingText))"
    case "limit": batch.awaited == nil ? "the limit" : "\(host) (rate limit)"
    case "dns": "\(host) (DNS lookup)"
    case "connection": "\(host) (connecting)"
    case "delay": "the start time\(remainingText)"
    // The other reasons concern nodes. Hide them in an in-process run, where they occur briefly during startup.
    default: isEmbedded ? nil : reason
    }
  }
}

extension ProgressBar {
  /// Creates a bar from a single status, without download statistics or a wait reason.
  init(_ batch: BatchStatus) {
    let failed = batch.error + batch.unknown
    self.init(
      total: batch.total, done: batch.done, failed: failed, ratePerSecond: batch.ratePerSecond,
      secondsLeft: batch.secondsLeft, isGrowing: batch.isGrowing,
      // Show the count of the most frequent error only if that error does not account for all failures.
      cause: batch.leadingError.map { $0.count < failed ? "\(Quantity.count($0.count)) × \($0.code)" : $0.code },
      retrying: batch.failing?.code)
  }
}
