internal import Fetch
internal import JSON
internal import Messages

/// One line of a shard: a batch's task with its place there and the number of the attempt to make.
struct ShardedTask {
  let index: Int
  let attempt: Int
  /// A task that cannot run here fails alone; the rest of the shard runs.
  private(set) var draft: Result<CheckedTask, TaskFailure>

  /// Frees the task. Its coordinator sends it again, and counts no attempt.
  mutating func handBack() { draft = .failure(ShardRun.handedBack) }

  init(index: Int, attempt: Int, _ task: CheckedTask) {
    (self.index, self.attempt, draft) = (index, attempt, .success(task))
  }

  /// - Throws: `badArguments` when the line cannot be answered at all: no JSON object, or no index.
  init(_ bytes: ArraySlice<UInt8>, types: TaskTypes, secrets: ShardSecrets?, compiler: FetchCompiler)
    throws(TaskFailure)
  {
    var fields = TaskFields(for: .node)
    var place = ShardTask()
    let value: JSONValue
    do throws(JSONError) {
      value = try JSONValue.parse(bytes) { key, member in
        if !place.consume(key, member) { fields.parseMember(key, member) }
      }
    } catch {
      throw TaskFailure(.badArguments, "not JSON: \(error)", pointer: "")
    }
    guard let index = place.index, index >= 0 else {
      throw TaskFailure(.badArguments, "/index must be an integer from 0", pointer: "/index")
    }
    self.index = index
    attempt = place.attempt
    draft = Result { () throws(TaskFailure) in
      guard value.bytes.count <= Limits.taskBytes + Limits.envelopeBytes else { throw CheckedTask.tooLarge }
      return try CheckedTask(fields, bytes: value.bytes.count, types: types, secrets: secrets, compiler: compiler)
    }
  }
}
