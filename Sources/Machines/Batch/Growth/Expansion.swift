package import Clockwork
package import JSON
package import Messages

/// A unit of work that turns the additions of some durable results into a `TaskOffer`. A result's additions are the
/// child tasks that it asks to add, such as a page's links. An offer is a group of tasks that is appended to the batch
/// atomically.
///
/// The work can run on any thread, because it may have to parse thousands of tasks. Results are identified by `seq`,
/// their sequence number in the batch.
package struct Expansion: Sendable {
  /// The last expanded result. Breadth-first results, whose children wait for the current crawl level to finish, have a
  /// cursor separate from that of other results.
  struct Cursor: Sendable {
    let seq: Int
    let isBreadthFirst: Bool
  }

  /// The maximum total size of the tasks that one result adds. A child of the `again` kind is a full copy of its parent
  /// with some changes, so the tasks can be far larger than the additions that describe them.
  private static let maxBytesPerResult = 128 << 20
  /// The JSON nesting limit for additions. It exceeds the usual limit because each child task is nested a few levels
  /// deep in them.
  static let depthLimit = JSONLimits.depth + 8

  package let batch: UUIDv7
  /// The results to expand.
  private let group: [PendingAdditions]
  /// Once the offer has this many bytes of tasks, the remaining results wait for the next expansion.
  private let maxOfferBytes: Int

  init(batch: UUIDv7, _ group: [PendingAdditions], maxOfferBytes: Int) {
    self.batch = batch
    self.group = group
    self.maxOfferBytes = maxOfferBytes
  }

  /// The indexes of the tasks that produced the results.
  package var parents: [Int] { group.map(\.parent) }
  /// The `seq`s of the results, in ascending order.
  package var seqs: [Int] { group.map(\.seq) }
  package var byteCount: Int { group.reduce(0) { $0 + $1.byteCount } }

  /// Builds the offer of child tasks.
  ///
  /// - Parameters:
  ///   - results: the journal records of the results in `seqs`.
  ///   - parent: returns the task with the given index as it was submitted, or nil if its record is corrupt.
  package func offer(of results: [JournalRecord], parent: (Int) -> JSONValue?) -> TaskOffer {
    offer(of: results) { index in
      let parent = ParentTask(parent(index))
      return { child throws(TaskSpecError) in try parent.spec(of: child) }
    }
  }

  /// - Parameter resolver: given a parent's index, returns the function that turns each of its children into a task.
  package func offer(
    of results: [JournalRecord], resolver: (Int) -> (ChildTask) throws(TaskSpecError) -> TaskSpec
  ) -> TaskOffer {
    var stored: [Int: ArraySlice<UInt8>] = [:]
    for case .result(let result) in results { stored[Int(result.seq)] = result.additions }
    var offer = TaskOffer()
    var bytes = 0
    for entry in group where bytes < maxOfferBytes {
      offer.cursor = Cursor(seq: entry.seq, isBreadthFirst: entry.isBreadthFirst)
      guard let json = try? JSONValue.parse(stored[entry.seq] ?? [], depthLimit: Self.depthLimit),
        let additions = TaskAdditions(json: json)
      else {
        let lost = "the journal has lost the tasks that task \(entry.parent) added: its result's record is corrupt"
        offer.append(Self.placeholder(id: nil), refusal: .failure(.internal, message: lost))
        continue
      }
      bytes += Self.append(additions.children, of: entry.parent, in: entry.scope, resolver(entry.parent), to: &offer)
      offer.appendAllButChildren(of: additions)
    }
    return offer
  }

  /// - Returns: the total size of the appended tasks, in bytes.
  private static func append(
    _ children: [ChildTask], of parent: Int, in scope: OnceScope?,
    _ resolve: (ChildTask) throws(TaskSpecError) -> TaskSpec, to offer: inout TaskOffer
  ) -> Int {
    var bytes = 0
    for child in children {
      func refuse(_ code: ErrorCode, _ reason: String) {
        let refusal = TaskEnd.Detail.failure(code, message: "task \(parent) added \(reason)")
        offer.append(placeholder(id: child.json["id"]).joining(scope), for: child, refusal: refusal)
      }
      guard bytes < maxBytesPerResult else {
        refuse(
          .tooLarge, "more than 128 MiB of tasks, counting what they inherit; add fewer at a time, or smaller ones")
        continue
      }
      do throws(TaskSpecError) {
        let task = try resolve(child).joining(scope)
        if task.isCrawl, scope != nil { throw QueueTaskRules.crawlRefusal }
        bytes += task.bytes.count
        offer.append(task, for: child)
      } catch { refuse(.badArguments, "an invalid task: \(error.detail)") }
    }
    return bytes
  }

  /// A placeholder task for an invalid child, so that the child gets an index and a result like any other task. It
  /// keeps the child's `id` if that is valid.
  private static func placeholder(id: JSONValue?) -> TaskSpec {
    let named = JSONValue.object {
      $0.member("task", "invalid")
      $0.member("id", ifPresent: id)
    }
    return (try? TaskSpec(named))
      ?? TaskSpec(TaskTraits(NodeConstraint(type: "invalid")), attempts: 1, isRepeatable: false, followsType: false)
  }
}
