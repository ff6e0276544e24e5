package import JSON
import Messages

/// The part of a `BatchChange` (an update to a running batch's settings) that applies only to queues. A queue is a
/// chain of batches (segments) and has no storage of its own, so each segment repeats these settings. They contain no
/// secrets, so any client that can read the queue may see them.
package struct QueueSettings: Sendable, Equatable {
  package static let fields = ["producers", "consumers", "defaults"]
  /// The task defaults that can be changed. Other fields, such as `args`, are excluded because they may hold
  /// credentials.
  package static let changeableDefaults = ["attempts", "timeout_s"]
  private static let maxNames = 100
  private static let nameBytes = 1...256

  /// The clients, other than the owner, that may add tasks. Nil if never set.
  package private(set) var producers: [String]?
  /// The clients, other than the owner, that may acknowledge results. Nil if never set.
  package private(set) var consumers: [String]?
  /// Task defaults by field name. A JSON null restores the value that the queue was created with.
  private var defaults: [String: JSONValue] = [:]
  /// The consumers' cursors by name. In a change, nil removes one.
  private var cursorEntries: [String: NamedCursor?] = [:]

  package init() {}

  package var cursors: [String: NamedCursor] { cursorEntries.compactMapValues { $0 } }

  /// The change that brings these settings up to date with a queue's `cursors`. It omits progress within a segment,
  /// which would cost a write for each page of results.
  package func change(storing cursors: [String: NamedCursor]) -> QueueSettings {
    var change = QueueSettings()
    for name in cursorEntries.keys where cursors[name] == nil { change.cursorEntries[name] = .some(nil) }
    for (name, cursor) in cursors where !cursor.holdsSameSegments(as: cursorEntries[name] ?? nil) {
      change.cursorEntries[name] = cursor
    }
    return change
  }

  /// Applies later settings. Each list is replaced as a whole, and defaults and cursors are merged by name.
  mutating func merge(_ later: QueueSettings) {
    producers = later.producers ?? producers
    consumers = later.consumers ?? consumers
    defaults.merge(later.defaults) { $1 }
    for (name, cursor) in later.cursorEntries { cursorEntries[name] = cursor.map(Optional.some) }
  }

  /// Returns the task defaults, as JSON, with the changes applied.
  ///
  /// - Parameter original: the defaults that the queue was created with.
  package func defaults(over original: [UInt8]?) -> [UInt8]? {
    guard case let changed = changedDefaults, !changed.isEmpty else { return original }
    let base = original.map { JSONValue(trusted: $0[...]) } ?? .object { _ in }
    return Array(changed.reduce(base) { $0.setting($1.key, to: $1.value) }.bytes)
  }

  package var changedTimeout: JSONValue? { defaults["timeout_s"] }

  private var changedDefaults: [(key: String, value: JSONValue)] {
    defaults.filter { !$0.value.isNull }.sorted { $0.key < $1.key }
  }

  // MARK: As JSON

  /// Skips unknown members, which a later release may have stored.
  init(_ change: JSONValue) throws(TaskSpecError) {
    producers = try Self.names("producers", in: change)
    consumers = try Self.names("consumers", in: change)
    for cursor in change["cursors"]?.members ?? [] {
      cursorEntries[cursor.key.string] = .some(NamedCursor(cursor.value))
    }
    guard let given = change["defaults"] else { return }
    guard given.kind == .object else {
      throw TaskFields.invalidValue("defaults", "an object such as {\"attempts\":3}", given)
    }
    for field in Self.changeableDefaults {
      guard let value = given[field] else { continue }
      do { _ = try TaskFields(.object { $0.member(field, value) }) } catch {
        throw error.prefixed(JSONPointer(tokens: ["defaults"]))
      }
      // A copy, because the value is a slice of a whole request or log.
      defaults[field] = JSONValue(trusted: Array(value.bytes)[...])
    }
  }

  private static func names(_ field: String, in change: JSONValue) throws(TaskSpecError) -> [String]? {
    guard let value = change[field] else { return nil }
    let names = value.elements?.map { $0.string ?? "" }
    guard let names, names.count <= maxNames, names.allSatisfy({ nameBytes.contains($0.utf8.count) }) else {
      throw TaskFields.invalidValue(field, "an array of up to \(maxNames) names of tokens or certificates", value)
    }
    return Set(names).sorted()
  }

  /// Writes the form that the journal stores.
  func writeWithCursors(into object: inout JSONWriter) {
    write(into: &object)
    guard !cursorEntries.isEmpty else { return }
    object.object("cursors") { object in
      for (name, cursor) in cursorEntries.sorted(by: { $0.key < $1.key }) {
        object.key(name)
        if let cursor { object.object { cursor.write(into: &$0) } } else { object.null() }
      }
    }
  }

  /// Writes the settings that a `PATCH` can change.
  package func write(into object: inout JSONWriter) {
    if let producers { object.member("producers", producers) }
    if let consumers { object.member("consumers", consumers) }
    guard !defaults.isEmpty else { return }
    object.object("defaults") { object in
      for (field, value) in defaults.sorted(by: { $0.key < $1.key }) { object.member(field, value) }
    }
  }
}
