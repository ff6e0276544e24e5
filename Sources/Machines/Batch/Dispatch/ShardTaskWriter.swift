import Fetch
import JSON
import Messages

/// Writes the task lines of one shard. Tasks that differ only in their URL and id become `ShardVariant`s.
package struct ShardTaskWriter {
  /// Nil for a node that knows no templates.
  private var variants: URLVariants?
  /// Sent with its first variant, since it may have none.
  private var unsentTemplate: ArraySlice<UInt8>?

  /// - Parameter version: the node's `MessageVersion`.
  package init(version: Int) { variants = version >= MessageVersion.templates ? URLVariants() : nil }

  /// - Parameter task: the submitter's object.
  package mutating func write(index: UInt32, attempt: UInt16, task: ArraySlice<UInt8>, into bytes: inout [UInt8]) {
    if let variant = variants?.match(task) {
      if let template = unsentTemplate.take() { ShardVariant.write(template: template, into: &bytes) }
      return ShardVariant(index: index, attempt: attempt, url: variant.url, id: variant.id).write(into: &bytes)
    }
    ShardTask.write(index: index, attempt: attempt, task: task, into: &bytes)
    if variants?.adopt(JSONValue(trusted: task)) == true { unsentTemplate = task }
  }
}
