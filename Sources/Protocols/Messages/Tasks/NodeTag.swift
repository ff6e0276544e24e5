/// A name-value tag that a node must have in order to run a task. For example, a task with `"where":{"zone":"eu"}` runs
/// only on a node started with `--tag zone=eu`.
package struct NodeTag: Hashable, Sendable {
  package var name: String
  package var value: String

  package init(name: String, value: String) {
    self.name = name
    self.value = value
  }
}
