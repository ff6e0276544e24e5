package import Clockwork
package import JSON
package import Messages

/// The durable additions of some results, which are to become tasks. Any thread can do that, since it means parsing
/// thousands of them.
package struct Expansion: Sendable {
  /// How far one of the `Outbox`'s queues is expanded.
  struct Cursor: Sendable {
    let seq: Int
    let isBreadthFirst: Bool
  }

  /// Of the tasks that one result adds. Each `again` child is a whole copy of its parent, so they can be far larger
  /// than their additions.
  private static let bytesPerResult = 128 << 20
  /// A child lies a few levels deep in its additions.
  static let depthLimit = JSONLimits.depth + 8

  package let batch: UUIDv7
  private let group: [PendingAdditions]
  /// Once an offer has so many bytes of tasks, further results wait for the next expansion.
  private let offerBytes: Int

  init(batch: UUIDv7, _ group: [PendingAdditions], offerBytes: Int) {
    (self.batch, self.group, self.offerBytes) = (batch, group, offerBytes)
  }

  /// The indexes of the tasks whose results these are.
  package var parents: [Int] { group.map(\.parent) }
  /// The `seq`s of those results, ascending.
  package var seqs: [Int] { group.map(\.seq) }
  package var byteCount: Int { group.reduce(0) { $0 + $1.byteCount } }

  /// - Parameters:
  ///   - results: the records with these `seqs`.
  ///   - parent: a task as it was submitted; nil if its record is corrupt.
  package func offer(of results: [JournalRecord], parent: (Int) -> JSONValue?) -> TaskOffer {
    offer(of: results) { index in
      let parent = ParentTask(parent(index))
      return { child throws(TaskSpecError) in try parent.spec(of: child) }
    }
  }

  /// - Parameter resolver: for a parent's index, the function that makes tasks of its children.
  package func offer(
    of results: [JournalRecord], resolver: (Int) -> (ChildTask) throws(TaskSpecError) -> TaskSpec
  ) -> TaskOffer {
    var stored: [Int: ArraySlice<UInt8>] = [:]
    for case .result(let result) in results { stored[Int(result.seq)] = result.additions }
    var (offer, bytes) = (TaskOffer(), 0)
    for entry in group where bytes < offerBytes {
      offer.cursor = Cursor(seq: entry.seq, isBreadthFirst: entry.isBreadthFirst)
      guard let json = try? JSONValue.parse(stored[entry.seq] ?? [], depthLimit: Self.depthLimit),
        let additions = TaskAdditions(json: json)
      else {
        let lost = "the journal has lost the tasks that task \(entry.parent) added: its result's record is corrupt"
        offer.append(Self.standIn(id: nil), refusal: .failure(.internal, message: lost))
        continue
      }
      bytes += Self.append(additions.children, of: entry.parent, resolver(entry.parent), to: &offer)
      offer.appendAllButChildren(of: additions)
    }
    return offer
  }

  /// - Returns: the size of the tasks.
  private static func append(
    _ children: [ChildTask], of parent: Int, _ resolve: (ChildTask) throws(TaskSpecError) -> TaskSpec,
    to offer: inout TaskOffer
  ) -> Int {
    var bytes = 0
    for child in children {
      func refuse(_ code: ErrorCode, _ why: String) {
        let refusal = TaskEnd.Detail.failure(code, message: "task \(parent) added \(why)")
        offer.append(standIn(id: child.json["id"]), for: child, refusal: refusal)
      }
      guard bytes < bytesPerResult else {
        refuse(
          .tooLarge, "more than 128 MiB of tasks, counting what they inherit; add fewer at a time, or smaller ones")
        continue
      }
      do throws(TaskSpecError) {
        let task = try resolve(child)
        bytes += task.bytes.count
        offer.append(task, for: child)
      } catch { refuse(.badArguments, "an invalid task: \(error.detail)") }
    }
    return bytes
  }

  /// An invalid child gets an index and a result like any other, with its `id` if that is valid.
  private static func standIn(id: JSONValue?) -> TaskSpec {
    let named = JSONValue.object {
      $0.member("task", "invalid")
      $0.member("id", ifPresent: id)
    }
    return (try? TaskSpec(named))
      ?? TaskSpec(TaskTraits(NodeConstraint(type: "invalid")), attempts: 1, isRepeatable: false, followsType: false)
  }
}
