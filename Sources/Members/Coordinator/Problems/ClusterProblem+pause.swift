import Batch
import Clockwork
import JSON
import Messages

extension ClusterProblem {
  /// Nil unless tasks wait in a paused one of these batches.
  ///
  /// - Parameter batches: one batch, or the unfinished segments of a queue.
  init?(pauseOf batches: [BatchRecord], _ subject: Subject, _ dispatcher: Dispatcher) {
    let paused = batches.filter(\.isPaused)
    let tasks = paused.lazy.map(dispatcher.progress).filter { !$0.isCancelled }.reduce(0) { $0 + $1.counts.waiting }
    guard tasks > 0 else { return nil }
    let doubt = paused.lazy.compactMap(\.pendingDoubt).first
    let stopped =
      paused.first { $0.pendingDoubt != nil } ?? paused.first { ($0.stopReason ?? $0.restoredStopReason) != nil }
    let reason = stopped.flatMap { $0.shownStopReason ?? $0.restoredStopReason }
    let name = subject.text
    let (noun, command) =
      if case .queue = subject { ("queue", "ignareo queue \(name) resume") } else {
        ("batch", "ignareo resume \(name)")
      }
    // The text of a doubt has its own choices.
    let fix = doubt == nil ? ". `\(command)` continues it" : ""
    self.init(
      .paused, reason == nil ? .warning : .error, of: subject, key: name, tasks: tasks,
      message: "\(noun) \(name) is paused with \(tasks.counted("waiting task"))\(reason.map { ": \($0)" } ?? "")\(fix)"
    ) {
      $0.member("text", ifPresent: reason)
      $0.member("in_doubt", ifPresent: doubt?.cause.rawValue)
    }
  }
}
