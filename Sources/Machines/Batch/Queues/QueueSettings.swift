package import JSON
import Messages

/// The part of a `BatchChange` that only a queue takes. Each segment repeats it, because nothing else of a queue is
/// stored. Readers may see all of it.
package struct QueueSettings: Sendable, Equatable {
  package static let fields = ["producers", "consumers", "defaults"]
  /// Other fields of a task, such as `args`, may hold credentials.
  package static let changeableDefaults = ["attempts", "timeout_s"]
  private static let mostNames = 100
  private static let nameBytes = 1...256

  /// The callers who may add tasks, and who may acknowledge results, besides the owner. Nil if it was never set.
  package private(set) var producers: [String]?
  package private(set) var consumers: [String]?
  /// By field. Null restores the value that the queue was created with.
  private var defaults: [String: JSONValue] = [:]

  package init() {}

  /// Lists replace earlier ones, and defaults change field by field.
  mutating func merge(_ later: QueueSettings) {
    producers = later.producers ?? producers
    consumers = later.consumers ?? consumers
    defaults.merge(later.defaults) { $1 }
  }

  /// - Parameter original: the JSON that the queue was created with.
  package func defaults(over original: [UInt8]?) -> [UInt8]? {
    guard case let changed = changedDefaults, !changed.isEmpty else { return original }
    let base = original.map { JSONValue(trusted: $0[...]) } ?? .object { _ in }
    return Array(changed.reduce(base) { $0.setting($1.key, to: $1.value) }.bytes)
  }

  private var changedDefaults: [(key: String, value: JSONValue)] {
    defaults.filter { !$0.value.isNull }.sorted { $0.key < $1.key }
  }

  // MARK: As JSON

  /// Skips unknown members, which a later release may have stored.
  init(_ change: JSONValue) throws(TaskSpecError) {
    producers = try Self.names("producers", in: change)
    consumers = try Self.names("consumers", in: change)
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
    guard let names, names.count <= mostNames, names.allSatisfy({ nameBytes.contains($0.utf8.count) }) else {
      throw TaskFields.invalidValue(field, "an array of up to \(mostNames) names of tokens or certificates", value)
    }
    return Set(names).sorted()
  }

  package func write(into object: inout JSONWriter) {
    if let producers { object.member("producers", producers) }
    if let consumers { object.member("consumers", consumers) }
    guard !defaults.isEmpty else { return }
    object.object("defaults") { object in
      for (field, value) in defaults.sorted(by: { $0.key < $1.key }) { object.member(field, value) }
    }
  }
}
