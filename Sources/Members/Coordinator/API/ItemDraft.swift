import Batch
import JSON
import Messages
import Net

/// Collects the items that one request adds to a pool (a named collection of inputs for tasks). An item is any JSON
/// value. The items are buffered in memory until the request is complete.
///
/// Guarded by: the loop's thread.
final class ItemDraft: LineDraft {
  private(set) var items: [ArraySlice<UInt8>] = []
  /// The memory that the items use, including a fixed overhead for each.
  private(set) var bytes = 0
  /// The items' size in the journal, plus the space reserved for their future tasks and results.
  private(set) var footprint = Footprint.zero
  private var errors: [Problem.ErrorDetail] = []
  private var isTooLarge = false
  /// Called with the memory size of each item that is buffered.
  private let reserveMemory: (_ bytes: Int) -> Void

  init(_ reserveMemory: @escaping (_ bytes: Int) -> Void) { self.reserveMemory = reserveMemory }

  var shouldStop: Bool { isTooLarge || errors.count >= CoordinatorLimits.maxReportedErrors }

  let reader: LineParser<JSONValue>.Reader = { line in
    do throws(JSONError) { return .success(try JSONValue.parse(line)) } catch {
      return .failure(TaskSpecError(.notJSON, at: JSONPointer(), "not JSON: \(error)"))
    }
  }

  func add(_ item: JSONValue, line: Int) { append(item) }

  func add(_ value: JSONValue, at pointer: JSONPointer) {
    guard value.bytes.count <= TaskLimits.maxBytes else {
      return add(TaskSpecError.itemTooLarge(value.bytes.count).prefixed(pointer), line: nil)
    }
    append(value)
  }

  func add(_ error: TaskSpecError, line: Int?) {
    guard !shouldStop else { return }
    isTooLarge = error.code == .tooLarge
    errors.append(Problem.ErrorDetail(line: line, pointer: error.pointer.description, detail: error.detail))
  }

  private func append(_ value: JSONValue) {
    // A request with an error stores nothing.
    guard errors.isEmpty else { return }
    // Copy the bytes, because a slice would retain the entire network buffer.
    items.append(Array(value.bytes)[...])
    let itemBytes = value.bytes.count + CoordinatorLimits.bufferedTaskOverheadBytes
    bytes += itemBytes
    footprint += Footprint(item: value.bytes)
    reserveMemory(itemBytes)
  }

  func takeItems() -> [ArraySlice<UInt8>] {
    defer { items = [] }
    return items
  }

  var problem: Problem? {
    // An empty request is valid. It lets a producer without items create its pool and then close it.
    errors.first.map { .invalidBody(errors, $0, isTooLarge: isTooLarge, subject: "An item") }
  }
}

extension TaskSpecError {
  fileprivate static func itemTooLarge(_ count: Int) -> TaskSpecError {
    TaskSpecError(
      .tooLarge, at: JSONPointer(),
      "an item must be at most \(TaskLimits.maxBytes) bytes (1 MiB), but this one has \(count)")
  }
}
