package import JSON

/// Reports which indexes the tasks of one request received in their batch. A client cannot compute them itself, because
/// results may add child tasks between its requests.
package struct TaskReceipt: Sendable, Equatable {
  /// The index of the first accepted task. The other tasks have consecutive indexes.
  package let first: Int
  /// The number of tasks that were dropped because their deduplication key (`once`) was already in the batch.
  package let duplicates: Int

  package init(first: Int, duplicates: Int) {
    self.first = first
    self.duplicates = duplicates
  }

  init?(membersOf json: JSONValue) {
    guard let first = json["first_index"]?.int else { return nil }
    self.init(first: first, duplicates: json["duplicates"]?.int ?? 0)
  }

  /// Writes the fields as members of the current object. The journal and the HTTP response use the same format.
  package func write(into object: inout JSONWriter) {
    object.member("first_index", first)
    if duplicates > 0 { object.member("duplicates", duplicates) }
  }
}
