/// A tag that a task requires of its node.
package struct NodeTag: Hashable, Sendable {
  package var name: String
  package var value: String

  package init(name: String, value: String) { (self.name, self.value) = (name, value) }
}
