package import Clockwork
package import JSON

/// A shard that a node holds, as `GET /shards` tells it.
package struct KeptShard: Sendable, Equatable {
  package let id: UUIDv7
  /// Nil for one that no coordinator of ours has sent.
  package let batch: UUIDv7?
  package let epoch: Int
  /// Indices of its tasks in their batch.
  package let indexes: [Int]
  /// How many of them have ended.
  package let ended: Int
  /// Whether somebody reads its results now.
  package let isAttached: Bool

  package init(id: UUIDv7, batch: UUIDv7?, epoch: Int, indexes: [Int], ended: Int, isAttached: Bool) {
    (self.id, self.batch, self.epoch) = (id, batch, epoch)
    (self.indexes, self.ended, self.isAttached) = (indexes, ended, isAttached)
  }

  /// Why there is no list: one line for people.
  package struct ListError: Error {
    package let message: String

    package init(message: String) { self.message = message }
  }

  /// - Throws: when it is no such list.
  package static func list(_ body: [UInt8]) throws(ListError) -> [KeptShard] {
    guard let document = try? JSONValue.parse(body), let list = document["shards"]?.elements else {
      throw ListError(message: "its response is not a list of shards")
    }
    var shards: [KeptShard] = []
    for value in list {
      guard let shard = KeptShard(value) else { throw ListError(message: "a shard in its list cannot be read") }
      shards.append(shard)
    }
    return shards
  }

  private init?(_ value: JSONValue) {
    guard let id = value["id"]?.string.flatMap({ UUIDv7($0) }), let epoch = value["epoch"]?.int,
      let ended = value["ended"]?.int, let elements = value["indexes"]?.elements
    else { return nil }
    let indexes = elements.compactMap(\.int)
    guard indexes.count == elements.count, indexes.allSatisfy({ $0 >= 0 }), (0...indexes.count).contains(ended) else {
      return nil
    }
    self.init(
      id: id, batch: value["batch"]?.string.flatMap { UUIDv7($0) }, epoch: epoch, indexes: indexes, ended: ended,
      isAttached: value["attached"]?.bool ?? false)
  }

  /// Writes an element of the list.
  ///
  /// - Parameter batch: as its coordinator called it.
  package func write(batch: String?, coordinator: String, into writer: inout JSONWriter) {
    writer.object { object in
      object.member("id", id.text)
      object.member("batch", ifPresent: batch)
      object.member("coordinator", coordinator)
      object.member("epoch", epoch)
      object.member("tasks", indexes.count)
      object.member("ended", ended)
      object.array("indexes") { array in for index in indexes { array.int(index) } }
      object.member("attached", isAttached)
    }
  }
}
