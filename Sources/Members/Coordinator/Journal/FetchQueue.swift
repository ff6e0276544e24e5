import Batch
import Clockwork

/// Limits the total bytes of concurrent fetches (reads of selected records from a journal log). A thousand nodes may
/// each get a shard in one event loop iteration. Without a limit, all of those records would be in memory before the
/// first shard is sent.
///
/// The fetches of one log start in order. A log with no running fetch may always start one, so that a small batch never
/// waits for a large batch or for another log's hung disk read.
/// Guarded by: the loop's thread.
final class FetchQueue {
  /// Starts a fetch. The fetch must call `end` when it has finished.
  typealias Start = (_ end: @escaping () -> Void) -> Void

  private final class LogQueue {
    var waiting = FIFO<(bytes: Int, start: Start)>()
    var running = 0
    /// Prevents reentrancy, because a fetch from memory may finish synchronously inside `start`.
    var isStarting = false
  }

  private let byteLimit: Int
  private var logs: [LogID: LogQueue] = [:]
  private var runningBytes = 0

  init(byteLimit: Int = JournalLimits.maxConcurrentFetchBytes) { self.byteLimit = byteLimit }

  func add(to id: LogID, bytes: Int, _ start: @escaping Start) {
    let log = logs[id] ?? LogQueue()
    logs[id] = log
    log.waiting.append((bytes, start))
    startWaiting(of: log, id)
  }

  private func startWaiting(of log: LogQueue, _ id: LogID) {
    guard !log.isStarting else { return }
    log.isStarting = true
    while let (bytes, start) = log.waiting.first, log.running == 0 || runningBytes + bytes <= byteLimit {
      _ = log.waiting.popFirst()
      log.running = log.running + 1
      runningBytes = runningBytes + bytes
      start { [self] in
        log.running = log.running - 1
        runningBytes = runningBytes - bytes
        startWaiting(of: log, id)
      }
    }
    log.isStarting = false
    if log.running == 0 { logs[id] = nil }
  }
}
