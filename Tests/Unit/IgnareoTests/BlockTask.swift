import JSON
import Loop

@testable import Ignareo

let mebibyte = 1 << 20

/// Returns a JSON array of `count` tasks of type `block`, each of which produces a string of `bytes` bytes.
func blocks(_ count: Int, of bytes: Int) -> String {
  "[\(Array(repeating: "{\"task\":\"block\",\"args\":\(bytes)}", count: count).joined(separator: ","))]"
}

extension TaskTypes {
  /// The built-in types plus `block`, which returns a string whose length in bytes is the task's argument. All results
  /// of the same size share their storage.
  static var withBlocks: TaskTypes {
    let values = Lock<[Int: JSONValue]>([:])
    var types = TaskTypes.builtIn
    types.add(
      TaskType(name: "block", summary: "gives much", schema: .null) { arguments throws(TaskFailure) in
        let count = arguments.int ?? 0
        let value = values.withLock { values in
          let value = values[count] ?? JSONValue.string(String(repeating: "x", count: count))
          values[count] = value
          return value
        }
        return PreparedTask(isRepeatable: true) { _ in value }
      })
    return types
  }
}
