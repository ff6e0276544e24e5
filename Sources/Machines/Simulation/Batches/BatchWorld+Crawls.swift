import Batch
import Clockwork
import JSON
import Messages

/// Simulates crawls: batches whose results add child tasks. The pages come from a `VirtualSite`.
///
/// A run is one attempt of a task. `fault` is a bug planted on purpose, to test that an invariant checker detects it.
extension BatchWorld {
  /// Creates a crawl of a random site. The batch starts with a single task, for the start page.
  mutating func crawl(upTo pages: Int) -> VirtualBatch {
    let template = Workload.batch(batches.count, upTo: pages, poison: chance(.poison), using: &generator)
    let site = VirtualSite(of: template, using: &generator)
    var batch = VirtualBatch(number: template.number, tasks: [site.task(named: VirtualSite.start)], initialTaskCount: 1)
    batch.site = site
    return batch
  }

  /// Returns the child tasks that a successful attempt reports, or nil if its batch is not a crawl.
  mutating func additions(of run: VirtualRun) -> TaskAdditions? {
    guard let site = batches[run.batch].site, let name = run.task.name else { return nil }
    let links = site.findings(of: name, run: run.number)
    checkers.growth.succeeded(run: run.number, links)
    if fault == .losesChildren, run.number % 3 == 0 { return nil }
    return site.additions(fault == .addsTwice ? links.added + links.added : links.added, skipping: links.skipped)
  }

  /// Builds child tasks from the results in the batch's result log, and passes them to the journal machine to be added.
  mutating func expand(_ expansion: Expansion) {
    guard let site = batchNumbers[expansion.batch].flatMap({ batches[$0].site }) else { return }
    func resolve(_ child: ChildTask) throws(TaskSpecError) -> TaskSpec {
      let task = site.task(named: child.json.string ?? "")
      return task.spec(task.traits)
    }
    let results = JournalRecord.all(in: disk.bytes(of: LogID(expansion.batch, .results)) ?? [])
    let offer = expansion.offer(of: results, resolver: { _ in resolve })
    feedJournal(.expanded(expansion.batch, offer, at: wallClock), after: delay())
  }

  /// Copies newly journaled tasks into the simulation's own list of the batch's tasks, because only the journal machine
  /// knows which index a child gets. An index that was not durable may be assigned again after a restart.
  mutating func learnChildren(in chunk: LogChunk) {
    guard chunk.log.kind == .tasks, let number = batchNumbers[chunk.log.owner], let site = batches[number].site else {
      return
    }
    for case .task(let task) in JournalRecord.all(in: chunk.bytes) {
      // Drop any tasks from this index on. They were lost in a restart before they became durable.
      batches[number].tasks.removeLast(batches[number].tasks.count - Int(task.index))
      batches[number].tasks.append(site.task(named: JSONValue(trusted: task.id).string ?? ""))
    }
  }
}
