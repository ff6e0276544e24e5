import Batch
import Clockwork
import JSON
import Messages
import Net

/// Collects the lines of a batch submission with `?retries=true`. Each line is a task or a `RetryLink`, which maps
/// tasks of an earlier batch (the source) to the tasks that retry them in this batch (the targets), as runs of
/// consecutive indexes.
///
/// Guarded by: the loop's thread.
final class LinkedTaskDraft: LineDraft {
  enum Line: Sendable {
    case task(TaskSpec)
    case link(RetryLink)
  }

  private let batch: BatchDraft
  /// The total number of runs in all links so far.
  private var runCount = 0
  /// The number of links to each source batch.
  private var linkCounts: [UUIDv7: Int] = [:]

  init(_ batch: BatchDraft) { self.batch = batch }

  /// Parses a line as a task. If that fails and the line has a `retry_of` member, parses it as a link.
  var reader: LineParser<Line>.Reader {
    { [readTask = batch.tasks.reader] line in
      readTask(line).map(Line.task).flatMapError { error in
        guard let json = try? JSONValue.parse(line), json["retry_of"] != nil else { return .failure(error) }
        let rule = "a link needs a batch ID in retry_of, and disjoint [source, target, count] in runs"
        return RetryLink(json).map { .success(.link($0)) } ?? .failure(TaskSpecError(at: JSONPointer(), rule))
      }
    }
  }

  var shouldStop: Bool { batch.tasks.shouldStop }
  var sharedBytesPerValue: Int { batch.tasks.sharedBytesPerValue }

  var problem: Problem? {
    guard batch.retryLinks.contains(where: { $0.targetEnd > batch.total }) else { return batch.tasks.problem }
    return batch.tasks.problem ?? .badRequest("A link's targets must be below \(batch.total), the number of tasks.")
  }

  func add(_ value: Line, line: Int) {
    switch value {
    case .task(let task): batch.tasks.add(task, line: line)
    case .link(let link):
      runCount += link.runCount
      linkCounts[link.source, default: 0] += 1
      guard linkCounts[link.source, default: 0] <= RetryLink.maxLinksPerSource else {
        let rule = "a batch has at most \(RetryLink.maxLinksPerSource) links to one source; merge their runs"
        return add(TaskSpecError(at: JSONPointer(), rule), line: line)
      }
      let runs = RetryLink.maxRunsPerBatch
      let links = RetryLink.maxLinksPerBatch
      guard runCount > runs || batch.retryLinks.count >= links else { return batch.retryLinks.append(link) }
      add(TaskSpecError(at: JSONPointer(), "a batch has at most \(links) links and \(runs) runs; split it"), line: line)
    }
  }

  func add(_ value: JSONValue, at pointer: JSONPointer) { batch.tasks.add(value, at: pointer) }
  func add(_ error: TaskSpecError, line: Int?) { batch.tasks.add(error, line: line) }
}
