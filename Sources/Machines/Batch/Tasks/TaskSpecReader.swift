import Clockwork
import Fetch
import JSON
package import Messages

/// Parses consecutive task lines of a submission. If a line differs from an earlier one only in its URL and id, the
/// reader reuses the earlier task instead of parsing the line in full.
package struct TaskSpecReader: Sendable {
  private let defaults: TaskFields?
  private var variants = URLVariants()
  /// The parsed task that `variants` matches lines against.
  private var template: TaskSpec?
  /// The first line does not become a model, because many requests have no second one.
  private var hasRead = false

  package init(defaults: TaskFields?) { self.defaults = defaults }

  package mutating func read(_ line: ArraySlice<UInt8>) throws(TaskSpecError) -> TaskSpec {
    if let variant = variants.match(line), var task = template, task.applyVariant(variant, of: line) { return task }
    let task = try TaskSpec(parsing: line, defaults: defaults)
    if exchange(&hasRead, with: true), defaults == nil, variants.adopt(JSONValue(trusted: task.bytes)) {
      template = task
    }
    return task
  }
}
