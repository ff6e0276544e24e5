package import Clockwork
package import JSON
package import Messages

/// The durable additions of some results, which are to become tasks. Any thread can do that, since it means parsing
/// thousands of them.
package struct Expansion: Sendable {
  /// A child lies a few levels deep in its additions.
  static let depthLimit = JSONLimits.depth + 8

  package let batch: UUIDv7
  let group: [PendingAdditions]

  init(batch: UUIDv7, _ group: [PendingAdditions]) { (self.batch, self.group) = (batch, group) }

  /// The indexes of the tasks whose results these are.
  package var parents: [Int] { group.map(\.parent) }
  package var byteCount: Int { group.reduce(0) { $0 + $1.json.count } }

  /// - Parameter parent: a task as it was submitted; nil if its record is corrupt.
  package func offer(parent: (Int) -> JSONValue?) -> TaskOffer {
    offer { index in
      let parent = ParentTask(parent(index))
      return { child throws(TaskSpecError) in try parent.spec(of: child) }
    }
  }

  /// - Parameter resolver: for a parent's index, the function that makes tasks of its children.
  package func offer(resolver: (Int) -> (ChildTask) throws(TaskSpecError) -> TaskSpec) -> TaskOffer {
    var offer = TaskOffer(expandingThrough: group.last?.seq ?? 0)
    for entry in group {
      guard let json = try? JSONValue.parse(entry.json, depthLimit: Self.depthLimit),
        let additions = TaskAdditions(json: json)
      else { continue }
      let resolve = resolver(entry.parent)
      for child in additions.children {
        do throws(TaskSpecError) {
          offer.append(try resolve(child), once: child.once, quota: child.quota)
        } catch {
          let message = "task \(entry.parent) added an invalid task: \(error.detail)"
          offer.append(
            Self.standIn(for: child), once: child.once, quota: child.quota,
            refusal: .failure(.badArguments, message: message))
        }
      }
      offer.append(additions.skipped, context: additions.context)
    }
    return offer
  }

  /// An invalid child gets an index and a result like any other, with its `id` if that is valid.
  private static func standIn(for child: ChildTask) -> TaskSpec {
    let named = JSONValue.object {
      $0.member("task", "invalid")
      $0.member("id", ifPresent: child.json["id"])
    }
    return (try? TaskSpec(named))
      ?? TaskSpec(TaskTraits(NodeConstraint(type: "invalid")), attempts: 1, isRepeatable: false, followsType: false)
  }
}
