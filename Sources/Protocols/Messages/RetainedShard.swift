package import Clockwork
package import JSON

/// An entry in the response to `GET /shards`, describing one shard that the node retains.
///
/// A shard is a group of tasks from one batch, sent to one node in one request. The node retains it so that a
/// coordinator that has lost the connection or restarted can re-attach and read the results.
package struct RetainedShard: Sendable, Equatable {
  package let id: UUIDv7
  /// The ID of the shard's batch; nil if the sender of the shard gave no ID, or one that is not a UUIDv7.
  package let batch: UUIDv7?
  /// The epoch (generation number) of the coordinator; see `ShardSender`.
  package let epoch: Int
  /// The indexes of the shard's tasks in their batch.
  package let indexes: [Int]
  /// The number of the shard's tasks that have finished.
  package let finishedCount: Int
  /// Whether a client is currently reading the shard's results.
  package let isAttached: Bool

  package init(id: UUIDv7, batch: UUIDv7?, epoch: Int, indexes: [Int], finishedCount: Int, isAttached: Bool) {
    self.id = id
    self.batch = batch
    self.epoch = epoch
    self.indexes = indexes
    self.finishedCount = finishedCount
    self.isAttached = isAttached
  }

  /// An error in parsing the shard list, with a one-line, human-readable message.
  package struct ListError: Error {
    package let message: String

    package init(message: String) { self.message = message }
  }

  /// Parses the response body of `GET /shards`.
  ///
  /// - Throws: `ListError` if the body is not a valid list of shards.
  package static func list(_ body: [UInt8]) throws(ListError) -> [RetainedShard] {
    guard let document = try? JSONValue.parse(body), let list = document["shards"]?.elements else {
      throw ListError(message: "its response is not a list of shards")
    }
    var shards: [RetainedShard] = []
    for value in list {
      guard let shard = RetainedShard(value) else { throw ListError(message: "a shard in its list cannot be read") }
      shards.append(shard)
    }
    return shards
  }

  private init?(_ value: JSONValue) {
    guard let id = value["id"]?.string.flatMap({ UUIDv7($0) }), let epoch = value["epoch"]?.int,
      let finishedCount = value["ended"]?.int, let elements = value["indexes"]?.elements
    else { return nil }
    let indexes = elements.compactMap(\.int)
    guard indexes.count == elements.count, indexes.allSatisfy({ $0 >= 0 }), (0...indexes.count).contains(finishedCount)
    else {
      return nil
    }
    self.init(
      id: id, batch: value["batch"]?.string.flatMap { UUIDv7($0) }, epoch: epoch, indexes: indexes,
      finishedCount: finishedCount,
      isAttached: value["attached"]?.bool ?? false)
  }

  /// Writes this shard as one element of the list.
  ///
  /// - Parameter batch: The batch ID exactly as the shard's sender gave it. It is written instead of `self.batch`,
  ///   which cannot hold an ID that is not a UUIDv7.
  package func write(batch: String?, coordinator: String, into writer: inout JSONWriter) {
    writer.object { object in
      object.member("id", id.text)
      object.member("batch", ifPresent: batch)
      object.member("coordinator", coordinator)
      object.member("epoch", epoch)
      object.member("tasks", indexes.count)
      object.member("ended", finishedCount)
      object.array("indexes") { array in for index in indexes { array.int(index) } }
      object.member("attached", isAttached)
    }
  }
}
