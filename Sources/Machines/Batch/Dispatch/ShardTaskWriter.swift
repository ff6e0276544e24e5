import Fetch
import JSON
import Messages

/// Writes the tasks of one shard as NDJSON lines. To save space, tasks that differ only in their URL and ID are written
/// as one template followed by short `ShardVariant` lines.
package struct ShardTaskWriter {
  /// Matches tasks against the current template.
  private var variants = URLVariants()
  /// The current template, until it is written. It is written only before its first variant, because it may never have
  /// one.
  private var unsentTemplate: ArraySlice<UInt8>?

  package init() {}

  /// - Parameter task: the task's JSON object, as the client submitted it.
  package mutating func write(index: UInt32, attempt: UInt16, task: ArraySlice<UInt8>, into bytes: inout [UInt8]) {
    if let variant = variants.match(task) {
      if let template = unsentTemplate.take() { ShardVariant.write(template: template, into: &bytes) }
      return ShardVariant(index: index, attempt: attempt, url: variant.url, id: variant.id).write(into: &bytes)
    }
    ShardTask.write(index: index, attempt: attempt, task: task, into: &bytes)
    if variants.adopt(JSONValue(trusted: task)) { unsentTemplate = task }
  }
}
