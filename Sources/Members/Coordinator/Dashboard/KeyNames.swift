import Batch
import Clockwork
import JSON
import Messages

/// Caches the display names of keys. A key is the host or custom string by which tasks share a rate limit. The
/// scheduler knows a key only by its hash, so the name must be read from one of the key's tasks in the journal.
///
/// Guarded by: the loop's thread.
final class KeyNames {
  struct Entry {
    let name: String
    /// The limit that the sample task declares.
    let limit: TaskLimit?
  }

  /// A sample task that uses the key, from which the key's name can be read.
  struct Example {
    let key: TaskKey
    let batch: UUIDv7
    let index: Int
  }

  private static let maxNames = 10_000

  private let registry: BatchRegistry
  private var names: [TaskKey: Entry] = [:]

  init(_ registry: BatchRegistry) { self.registry = registry }

  /// Returns nil until `load` has loaded the key's name.
  subscript(key: TaskKey) -> Entry? { names[key] }

  /// Loads the names that are not cached yet by reading their sample tasks, and then calls `then`. A name stays unknown
  /// if its task cannot be read.
  func load(_ examples: [Example], _ then: @escaping () -> Void = {}) {
    // Evict before loading, so that no name that this call requests is evicted.
    if names.count >= Self.maxNames { names = [:] }
    let unknown = Dictionary(grouping: examples.filter { names[$0.key] == nil }, by: \.batch)
    // Starts at one, which the final `done()` releases, so that `then` cannot run before all reads have started.
    var pendingReads = 1
    let done = {
      pendingReads -= 1
      if pendingReads == 0 { then() }
    }
    for (batch, examples) in unknown {
      guard let journal = registry[batch]?.journal else { continue }
      pendingReads += 1
      journal.readTasks(examples.map(\.index)) { [self] read in
        if case .success(let tasks) = read { for example in examples { cacheName(example, tasks[example.index]) } }
        done()
      }
    }
    done()
  }

  private func cacheName(_ example: Example, _ task: JournalTask?) {
    guard let task, let spec = try? TaskSpec(JSONValue(trusted: task.bytes)) else { return }
    let name = spec.key ?? spec.destinationName
    names[example.key] = name.map { Entry(name: $0, limit: spec.limit) }
  }
}
