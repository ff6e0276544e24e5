internal import Fetch
internal import JSON
internal import Messages

/// One parsed line of a shard: a task, its index in its batch, and the number of the attempt to run.
struct ShardedTask {
  let index: Int
  let attempt: Int
  /// The validated task, or the reason why it cannot run on this node. Such a failure does not affect the shard's other
  /// tasks.
  private(set) var draft: Result<CheckedTask, TaskFailure>

  /// Frees the task and marks it as returned unstarted. The coordinator sends it again without counting an attempt.
  mutating func handBack() { draft = .failure(ShardRun.handedBack) }

  init(index: Int, attempt: Int, _ task: CheckedTask) {
    self.index = index
    self.attempt = attempt
    draft = .success(task)
  }

  /// - Throws: `badArguments` if the line is not a JSON object with a valid index, because no result can be reported
  ///   without an index.
  init(_ bytes: ArraySlice<UInt8>, types: TaskTypes, secrets: ShardSecrets?, compiler: FetchCompiler)
    throws(TaskFailure)
  {
    var fields = TaskFields(for: .node)
    var envelope = ShardTask()
    let value: JSONValue
    do throws(JSONError) {
      value = try JSONValue.parse(bytes) { key, member in
        if !envelope.consume(key, member) { fields.parseMember(key, member) }
      }
    } catch {
      throw TaskFailure(.badArguments, "not JSON: \(error)", pointer: "")
    }
    guard let index = envelope.index, index >= 0 else {
      throw TaskFailure(.badArguments, "/index must be an integer from 0", pointer: "/index")
    }
    self.index = index
    attempt = envelope.attempt
    draft = Result { () throws(TaskFailure) in
      guard value.bytes.count <= Limits.maxTaskBytes + Limits.maxEnvelopeBytes else { throw CheckedTask.tooLarge }
      return try CheckedTask(fields, bytes: value.bytes.count, types: types, secrets: secrets, compiler: compiler)
    }
  }
}
