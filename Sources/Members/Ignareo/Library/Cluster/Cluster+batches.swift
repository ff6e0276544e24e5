internal import Clockwork
internal import IgnareoClient
internal import JSON

extension Cluster {
  /// Submits a batch with one task for each element of `arguments`, and returns once the batch is durable.
  ///
  /// The sequence is read once, on the calling task, and sent while it is read. A task's `index` is its position in the
  /// sequence. If any task is invalid, none is accepted.
  ///
  /// - Parameters:
  ///   - definition: The task type. The nodes' own definition of it decides whether it is repeatable.
  ///   - arguments: The arguments of each task. The sequence must not be empty.
  ///   - name: The batch's name in lists and on the dashboard.
  ///   - attempts: The maximum number of attempts of each task. Defaults to 1.
  ///   - timeout: The timeout of each attempt. Defaults to that of the task type.
  ///   - priority: From -100 to 100. Tasks with a higher priority run first.
  ///   - limit: A rate and concurrency limit for each `key`, such as `"5/s,2"`, in the syntax of `--limit`.
  ///   - key: The name under which tasks share the limit and a node. With a limit, it defaults to `"@host"`: the host
  ///     of the first URL in a task's arguments.
  ///   - idempotencyKey: Submitting the same tasks with the same key returns the existing batch, and other tasks are
  ///     rejected. By default, each call has a new key, which only its own retries use.
  public func submit<Arguments, Value>(
    _ definition: TaskDefinition<Arguments, Value>, _ arguments: some Sequence<Arguments>, name: String? = nil,
    attempts: Int? = nil, timeout: Duration? = nil, priority: Int? = nil, limit: String? = nil, key: String? = nil,
    idempotencyKey: String? = nil
  ) async throws -> SubmittedBatch<Value> {
    let defaults = TaskDefaults(attempts: attempts, timeout: timeout, priority: priority, limit: limit, key: key)
    let id = try await upload(name, defaults, idempotencyKey)
      .send(arguments, task: { try NewTask(definition, $0) }, receipt: Self.batchID)
    return SubmittedBatch(id: id, connection, decode: definition.decodeValue)
  }

  /// Submits a batch of tasks that each have their own type and fields. The values of its results are JSON.
  ///
  /// The other parameters are those of the method that takes a definition. A task's own field takes precedence.
  public func submit(
    _ tasks: some Sequence<NewTask>, name: String? = nil, attempts: Int? = nil, timeout: Duration? = nil,
    priority: Int? = nil, limit: String? = nil, key: String? = nil, idempotencyKey: String? = nil
  ) async throws -> SubmittedBatch<AnyJSON> {
    let defaults = TaskDefaults(attempts: attempts, timeout: timeout, priority: priority, limit: limit, key: key)
    let id = try await upload(name, defaults, idempotencyKey).send(tasks, task: { $0 }, receipt: Self.batchID)
    return SubmittedBatch(id: id, connection, decode: AnyJSON.init)
  }

  /// Finds a batch that this or another program has submitted. The values of its results are JSON.
  ///
  /// - Throws: `ClusterError` with the code `no_batch` if the coordinator does not have the batch.
  public func batch(id: String) async throws -> SubmittedBatch<AnyJSON> {
    try await find(id, decode: AnyJSON.init)
  }

  /// Finds a batch, and decodes the values of its results as those of `definition`.
  public func batch<Arguments, Value>(id: String, of definition: TaskDefinition<Arguments, Value>) async throws
    -> SubmittedBatch<Value>
  {
    try await find(id, decode: definition.decodeValue)
  }

  private func upload(_ name: String?, _ defaults: TaskDefaults, _ key: String?) throws -> TaskUpload {
    TaskUpload(to: try defaults.appended(to: "/batches", name: name), idempotencyKey: key, connection)
  }

  private static let batchID: @Sendable (JSONValue) -> String? = { BatchCounts($0)?.id }

  private func find<Value>(_ id: String, decode: @escaping ValueDecoding<Value>) async throws -> SubmittedBatch<Value> {
    guard let uuid = UUIDv7(id) else {
      throw ClusterError(.invalidInput, "'\(id.printable)' is not the id of a batch; pass the `id` of a SubmittedBatch")
    }
    let batch = SubmittedBatch(id: uuid.text, connection, decode: decode)
    _ = try await batch.status()
    return batch
  }
}
