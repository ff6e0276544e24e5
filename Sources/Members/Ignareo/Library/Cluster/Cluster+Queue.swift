internal import IgnareoClient
internal import JSON

extension Cluster {
  /// Returns the queue with this name, without making a request.
  public func queue(_ name: String) -> Queue { Queue(name: name, connection: connection) }

  /// A queue, which takes tasks and gives results without end.
  ///
  /// ```swift
  /// let queue = cluster.queue("pages")
  /// try await queue.create()
  /// try await queue.acknowledge("")
  /// try await queue.add(length, Page(url: "http://example.net/"))
  /// for try await page in queue.pages(of: length) {
  ///   for result in page.results { print(try result.value) }
  ///   try await queue.acknowledge(page.cursor)
  /// }
  /// ```
  public struct Queue: Sendable {
    /// Identifies the tasks of one addition. Their results have this `batch`, and consecutive indexes.
    public struct Receipt: Hashable, Sendable {
      /// The id of the segment that has the tasks.
      public let batch: String
      /// The index of the first task.
      public let firstIndex: Int

      fileprivate init?(_ json: JSONValue) {
        guard let batch = json["batch"]?.string, let firstIndex = json["first_index"]?.int else { return nil }
        self.batch = batch
        self.firstIndex = firstIndex
      }
    }

    /// The queue's name.
    public let name: String
    let connection: ClusterConnection

    /// Creates the queue. Repeating the call is harmless, but other options are rejected.
    ///
    /// The options after `hold` apply to each task that does not set its own, as in `Cluster.submit`.
    ///
    /// - Parameter hold: Whether the queue keeps results even while it has no cursor, and deletes acknowledged ones.
    public func create(
      hold: Bool = false, attempts: Int? = nil, timeout: Duration? = nil, limit: String? = nil, key: String? = nil
    ) async throws {
      let target = try TaskDefaults(attempts: attempts, timeout: timeout, limit: limit, key: key).appended(to: path)
      try await connection.run { client in
        _ = try await client.send(client.request(target, method: "PUT", json: .object { $0.member("hold", hold) }))
      }
    }

    /// Adds one task, and returns once it is durable.
    ///
    /// - Parameters:
    ///   - definition: The task type.
    ///   - arguments: The task's arguments.
    ///   - id: A name for the task, which its result repeats.
    ///   - idempotencyKey: Adding the same task with the same key returns the first receipt, and adds nothing.
    /// - Throws: `ClusterError` with the code `full`, without waiting, if the queue has no free space.
    @discardableResult
    public func add<Arguments, Value>(
      _ definition: TaskDefinition<Arguments, Value>, _ arguments: Arguments, id: String? = nil,
      idempotencyKey: String? = nil
    ) async throws -> Receipt {
      try await add(CollectionOfOne(arguments), idempotencyKey) {
        var task = try NewTask(definition, $0)
        task.id = id
        return task
      }
    }

    /// Adds one task with its own type and fields.
    @discardableResult
    public func add(_ task: NewTask, idempotencyKey: String? = nil) async throws -> Receipt {
      try await add(contentsOf: CollectionOfOne(task), idempotencyKey: idempotencyKey)
    }

    /// Adds a task for each element of `arguments`: all of them or none. One call takes up to 64 MiB.
    @discardableResult
    public func add<Arguments, Value>(
      _ definition: TaskDefinition<Arguments, Value>, contentsOf arguments: some Sequence<Arguments>,
      idempotencyKey: String? = nil
    ) async throws -> Receipt {
      try await add(arguments, idempotencyKey) { try NewTask(definition, $0) }
    }

    /// Adds tasks that each have their own type and fields: all of them or none. One call takes up to 64 MiB.
    @discardableResult
    public func add(contentsOf tasks: some Sequence<NewTask>, idempotencyKey: String? = nil) async throws -> Receipt {
      try await add(tasks, idempotencyKey) { $0 }
    }

    /// The queue's results, page by page. Their values are JSON.
    ///
    /// - Parameters:
    ///   - cursor: The `cursor` of the last page that was processed, or `nil` to start at the oldest result.
    ///   - follow: Whether to wait for further results. If `false`, the first empty page is the last.
    public func pages(after cursor: String? = nil, follow: Bool = true) -> Pages<AnyJSON> {
      Pages(queue: self, cursor: cursor, follows: follow, decode: AnyJSON.init)
    }

    /// The queue's results, page by page, with the values of `definition`.
    public func pages<Arguments, Value>(
      of definition: TaskDefinition<Arguments, Value>, after cursor: String? = nil, follow: Bool = true
    ) -> Pages<Value> {
      Pages(queue: self, cursor: cursor, follows: follow, decode: definition.decodeValue)
    }

    /// Makes the queue keep the results after `cursor` for a consumer, and lets it delete the earlier ones. Begin with
    /// the cursor that you start from, and then acknowledge every page, even an empty one.
    ///
    /// - Parameters:
    ///   - cursor: The `cursor` of the last page that was processed, or `""` before the first one.
    ///   - name: Identifies the consumer. Each one needs a name of its own.
    public func acknowledge(_ cursor: String, name: String) async throws {
      try await connection.run { try await QueueClient($0, name: validName).acknowledge(cursor, name: name) }
    }

    /// Acknowledges the results up to `cursor` for a queue's only consumer, whose name is `default`.
    public func acknowledge(_ cursor: String) async throws { try await acknowledge(cursor, name: "default") }

    private func add<Elements: Sequence>(
      _ elements: Elements, _ idempotencyKey: String?, task: @escaping (Elements.Element) throws -> NewTask
    ) async throws -> Receipt {
      try await TaskUpload(to: "\(path)/tasks", idempotencyKey: idempotencyKey, connection)
        .send(elements, task: task, receipt: Receipt.init)
    }

    private var path: String { get throws { "/queues/\(try validName)" } }

    /// The name, if it cannot change the meaning of a path. The coordinator checks the rest of its syntax.
    var validName: String {
      get throws {
        guard !name.isEmpty, name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "_-".contains($0)) }) else {
          throw ClusterError(
            .invalidInput, "\(name.debugDescription) is not a queue name; use letters, digits, _ and -")
        }
        return name
      }
    }
  }
}
