import Batch
import JSON
import Messages
import Net

/// Items that are being brought to a pool: any JSON values, gathered until the call is whole.
///
/// Guarded by: the loop's thread.
final class ItemDraft: LineDraft {
  private(set) var items: [ArraySlice<UInt8>] = []
  /// What the items hold in memory.
  private(set) var bytes = 0
  /// The items' size in the journal, with that of their future tasks and results.
  private(set) var footprint = Footprint.zero
  private var faults: [Problem.ErrorDetail] = []
  private var isTooLarge = false
  /// Told of each more that is held.
  private let hold: (_ bytes: Int) -> Void

  init(_ hold: @escaping (_ bytes: Int) -> Void) { self.hold = hold }

  var isHopeless: Bool { faults.count >= CoordinatorLimits.faultsTold }

  let reader: LineReading<JSONValue>.Reader = { line in
    do throws(JSONError) { return .success(try JSONValue.parse(line)) } catch {
      return .failure(TaskSpecError(.notJSON, at: JSONPointer(), "not JSON: \(error)"))
    }
  }

  func add(_ item: JSONValue, line: Int) { take(item) }

  func add(_ value: JSONValue, at place: JSONPointer) {
    guard value.bytes.count <= TaskLimits.maxBytes else {
      return add(TaskSpecError.itemTooLarge(value.bytes.count).prefixed(place), line: nil)
    }
    take(value)
  }

  func add(_ error: TaskSpecError, line: Int?) {
    if error.code == .tooLarge { isTooLarge = true }
    guard !isHopeless else { return }
    faults.append(Problem.ErrorDetail(line: line, pointer: error.pointer.description, detail: error.detail))
  }

  private func take(_ value: JSONValue) {
    // A call with a fault keeps nothing.
    guard faults.isEmpty else { return }
    // Else one item would keep all of what arrived with it.
    items.append(Array(value.bytes)[...])
    let more = value.bytes.count + CoordinatorLimits.gatheredTaskBytes
    bytes += more
    footprint += Footprint(item: value.bytes)
    hold(more)
  }

  func takeItems() -> [ArraySlice<UInt8>] {
    defer { items = [] }
    return items
  }

  var problem: Problem? {
    // None at all is no fault: a source that has nothing today still begins its pool, which can then be closed.
    faults.first.map { .faults(faults, $0, isTooLarge: isTooLarge, one: "An item") }
  }
}

extension TaskSpecError {
  fileprivate static func itemTooLarge(_ count: Int) -> TaskSpecError {
    TaskSpecError(
      .tooLarge, at: JSONPointer(),
      "an item must be at most \(TaskLimits.maxBytes) bytes (1 MiB), but this one has \(count)")
  }
}
