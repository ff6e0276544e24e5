import Fetch
import JSON
package import Messages

/// Parses consecutive lines of a submission, and reuses the work for those that differ only in their URL and id.
package struct TaskSpecReader: Sendable {
  private let defaults: TaskFields?
  private var variants = URLVariants()
  private var model: TaskSpec?

  package init(defaults: TaskFields?) { self.defaults = defaults }

  package mutating func read(_ line: ArraySlice<UInt8>) throws(TaskSpecError) -> TaskSpec {
    if let variant = variants.match(line), var task = model, task.become(variant, of: line) { return task }
    let task = try TaskSpec(parsing: line, defaults: defaults)
    if defaults == nil, variants.adopt(JSONValue(trusted: task.bytes)) { model = task }
    return task
  }
}
