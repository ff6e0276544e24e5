import Batch
import Clockwork

/// Bounds the bytes that fetches read at once. A thousand nodes may get a shard in one turn, and their records would
/// all be in memory before the first shard is sent.
///
/// The fetches of one log start in order. A log without a running fetch may always start one, so that a small batch
/// waits neither for a large one nor for a disk that hangs.
/// Guarded by: the loop's thread.
final class FetchQueue {
  /// Gets the function to call when the fetch has ended.
  typealias Start = (_ end: @escaping () -> Void) -> Void

  private final class Log {
    var waiting = FIFO<(bytes: Int, start: Start)>()
    var running = 0
    /// A fetch from memory may end within its start.
    var isStarting = false
  }

  private let byteLimit: Int
  private var logs: [LogID: Log] = [:]
  private var runningBytes = 0

  init(byteLimit: Int = JournalLimits.fetchedBytes) { self.byteLimit = byteLimit }

  func add(to id: LogID, bytes: Int, _ start: @escaping Start) {
    let log = logs[id] ?? Log()
    logs[id] = log
    log.waiting.append((bytes, start))
    startWaiting(of: log, id)
  }

  private func startWaiting(of log: Log, _ id: LogID) {
    guard !log.isStarting else { return }
    log.isStarting = true
    while let (bytes, start) = log.waiting.first, log.running == 0 || runningBytes + bytes <= byteLimit {
      _ = log.waiting.popFirst()
      (log.running, runningBytes) = (log.running + 1, runningBytes + bytes)
      start { [self] in
        (log.running, runningBytes) = (log.running - 1, runningBytes - bytes)
        startWaiting(of: log, id)
      }
    }
    log.isStarting = false
    if log.running == 0 { logs[id] = nil }
  }
}
