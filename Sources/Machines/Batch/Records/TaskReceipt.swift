package import JSON

/// Where the tasks of one request went. Results may add tasks in between, so a client cannot count that itself.
package struct TaskReceipt: Sendable, Equatable {
  /// The index of the first task that was taken. The others follow it.
  package let first: Int
  /// How many were dropped for their `once` key.
  package let duplicates: Int

  package init(first: Int, duplicates: Int) { (self.first, self.duplicates) = (first, duplicates) }

  init?(membersOf json: JSONValue) {
    guard let first = json["first_index"]?.int else { return nil }
    self.init(first: first, duplicates: json["duplicates"]?.int ?? 0)
  }

  /// As members of an object, in the journal and in the response alike.
  package func write(into object: inout JSONWriter) {
    object.member("first_index", first)
    if duplicates > 0 { object.member("duplicates", duplicates) }
  }
}
