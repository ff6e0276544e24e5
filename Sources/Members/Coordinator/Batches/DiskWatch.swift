import Loop

/// Measures the free space of the journal's disk each second, and on demand.
///
/// Guarded by: the loop's thread.
final class DiskWatch {
  private let engine: any JournalEngine
  private let loop: EventLoop
  private var timer: LoopTimer?
  /// Nil once the watch is closed.
  private var report: ((_ freeBytes: Int) -> Void)?

  init(_ engine: any JournalEngine, on loop: EventLoop, report: @escaping (_ freeBytes: Int) -> Void) {
    self.engine = engine
    self.loop = loop
    self.report = report
    measure()
  }

  func close() {
    timer?.cancel()
    report = nil
  }

  func measure() {
    engine.measureFreeBytes { [weak self] freeBytes in
      guard let self, let report else { return }
      timer?.cancel()
      if let freeBytes { report(freeBytes) }
      timer = loop.schedule(after: JournalLimits.diskCheckInterval) { [weak self] in self?.measure() }
    }
  }
}
