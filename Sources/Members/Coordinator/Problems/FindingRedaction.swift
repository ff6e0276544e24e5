import Batch
import Loop
import Messages

/// Provides the texts of the scheduler's `NodeFinding`s, each redacted with the tasks whose errors it quotes.
///
/// Those tasks are read from the journal. Until then, a node keeps its previous text, or has none.
///
/// Guarded by: the loop's thread.
final class FindingRedaction {
  private enum Kind: CaseIterable { case impairment, warning }

  private struct Key: Hashable {
    let node: String
    let kind: Kind
  }

  private struct Entry {
    /// The latest finding whose redaction has started.
    var finding: NodeFinding
    var isReading = true
    var text: String?
  }

  private let registry: BatchRegistry
  private let loop: EventLoop
  private var entries: [Key: Entry] = [:]

  init(registry: BatchRegistry, on loop: EventLoop) {
    self.registry = registry
    self.loop = loop
  }

  func impairments(in scheduler: borrowing Scheduler) -> [(node: String, text: String)] {
    texts(of: scheduler.impairedNodes.map { ($0.name, $0.problem) }, .impairment)
  }

  func warnings(in scheduler: borrowing Scheduler) -> [(node: String, text: String)] {
    texts(of: scheduler.taskWarnings.map { ($0.key, $0.value) }, .warning)
  }

  /// Calls `completion` with the redacted problem of a node that has just become impaired.
  func redact(_ node: ImpairedNode, _ completion: @escaping (String) -> Void) {
    refresh(Key(node: node.name, kind: .impairment), with: node.problem, completion)
  }

  func forget(node: String) { for kind in Kind.allCases { entries[Key(node: node, kind: kind)] = nil } }

  private func texts(of findings: [(String, NodeFinding)], _ kind: Kind) -> [(node: String, text: String)] {
    findings.compactMap { node, finding in
      let key = Key(node: node, kind: kind)
      if entries[key].map({ !$0.isReading && $0.finding != finding }) ?? true { refresh(key, with: finding) { _ in } }
      return entries[key]?.text.map { (node, $0) }
    }
  }

  private func refresh(_ key: Key, with finding: NodeFinding, _ completion: @escaping (String) -> Void) {
    entries[key] = Entry(finding: finding, text: entries[key]?.text)
    redact(finding.text, with: finding.quotes[...]) { [self] text in
      if entries[key]?.finding == finding { entries[key] = Entry(finding: finding, isReading: false, text: text) }
      completion(text)
    }
  }

  private func redact(
    _ text: String, with quotes: ArraySlice<NodeFinding.Quote>, _ completion: @escaping (String) -> Void
  ) {
    guard let quote = quotes.first else { return completion(text) }
    func proceed(_ redacted: String?) {
      redact(text.replacing(quote.text, with: redacted ?? Redactor.mask), with: quotes.dropFirst(), completion)
    }
    // Without its task, as after a purge, no part of the error is known to be safe.
    guard let batch = registry[quote.batch] else { return proceed(nil) }
    ResultRedaction(message: quote.text, ofTask: quote.task, in: batch, on: loop, done: proceed).run()
  }
}
