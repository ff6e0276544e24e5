import Batch
import Clockwork
import JSON
import Messages

/// What hosts and keys are called: the scheduler knows them by numbers, and only their tasks say the names.
///
/// Guarded by: the loop's thread.
final class KeyNames {
  struct Known {
    let name: String
    /// As the example's submitter wrote it.
    let limit: TaskLimit?
  }

  /// A task that has the key, or turns to the host.
  struct Example {
    let key: TaskKey
    let batch: UUIDv7
    let index: Int
  }

  private static let most = 10_000

  private let book: BatchBook
  private var names: [TaskKey: Known] = [:]

  init(_ book: BatchBook) { self.book = book }

  /// Nil until it has been learned.
  subscript(key: TaskKey) -> Known? { names[key] }

  /// Reads the tasks of those that are not known, and calls `then` once they are, as far as their tasks can be read.
  func learn(_ examples: [Example], _ then: @escaping () -> Void = {}) {
    // Evicting here keeps every name that this call is asked for.
    if names.count >= Self.most { names = [:] }
    let unknown = Dictionary(grouping: examples.filter { names[$0.key] == nil }, by: \.batch)
    var left = 1
    let done = {
      left -= 1
      if left == 0 { then() }
    }
    for (batch, examples) in unknown {
      guard let journal = book[batch]?.journal else { continue }
      left += 1
      journal.readTasks(examples.map(\.index)) { [self] read in
        if case .success(let tasks) = read { for example in examples { take(example, tasks[example.index]) } }
        done()
      }
    }
    done()
  }

  private func take(_ example: Example, _ task: JournalTask?) {
    guard let task, let spec = try? TaskSpec(JSONValue(trusted: task.bytes)) else { return }
    let name = spec.key ?? spec.destinationName
    names[example.key] = name.map { Known(name: $0, limit: spec.limit) }
  }
}
