/// An object that buffers the results of finished tasks until its client has received them.
protocol ValueHolder: AnyObject {
  /// The total size of the buffered results, in bytes.
  var waitingBytes: Int { get }
  /// Drops all buffered results immediately, because the client is too slow.
  func dropSlowClient()
}

/// Limits the total size of the task results that wait to be sent to clients, across all WebSockets and waiting HTTP
/// requests. This memory is in addition to the results that the node's `TaskPool` retains. When the limit is exceeded,
/// the client with the largest backlog is dropped.
///
/// Guarded by: the pool's event loop.
final class WaitingValues {
  private var holders: [ObjectIdentifier: any ValueHolder] = [:]
  private(set) var bytes = 0
  private let limit: Int

  init(limit: Int = Limits.maxBufferedValueBytes) { self.limit = limit }

  /// Records a change of the holder's `waitingBytes`. This may call `dropSlowClient()` on any holder, including this
  /// one, before it returns.
  func changed(_ holder: any ValueHolder, from before: Int) {
    let after = holder.waitingBytes
    bytes += after - before
    holders[ObjectIdentifier(holder)] = after > 0 ? holder : nil
    guard after > before, bytes > limit else { return }
    holders.values.max { $0.waitingBytes < $1.waitingBytes }?.dropSlowClient()
  }
}

extension TaskRecord {
  /// The memory that buffering this finished task takes, in bytes. Zero if the task has not ended.
  var waitingBytes: Int {
    if case .ended(let result) = state { Limits.recordOverheadBytes + result.bytes } else { 0 }
  }
}
