package import Clockwork

/// A description of what is wrong with a node, and how to fix it. It may quote the errors of tasks, and so their
/// credentials, which must be redacted before it is shown.
package struct NodeFinding: Sendable, Equatable {
  /// A task's error as it appears in `text`.
  package struct Quote: Sendable, Equatable {
    package let text: String
    package let batch: UUIDv7
    package let task: Int
  }

  package let text: String
  package let quotes: [Quote]

  init(_ text: String, quoting quote: Quote? = nil) {
    self.text = text
    quotes = quote.map { [$0] } ?? []
  }

  init(joining findings: [NodeFinding]) {
    text = findings.map(\.text).joined(separator: ". Also, ")
    quotes = findings.flatMap(\.quotes)
  }
}

extension NodeFinding.Quote {
  init(_ text: String, of task: TypedAttempt.TaskIdentity) {
    self.init(text: text, batch: task.batch, task: task.index)
  }
}
