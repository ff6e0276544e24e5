internal import JSON

/// Converts the JSON value of a successful task to the type that the caller expects.
typealias ValueDecoding<Value> = @Sendable (JSONValue) throws(TaskFailure) -> Value

extension Cluster {
  /// The result of one task of a batch or a queue.
  public struct Outcome<Value: Sendable>: Sendable {
    /// The id of the task's batch. In a queue, that is its segment.
    public let batch: String
    /// The task's position in its batch, from 0. Tasks that other tasks have added follow the submitted ones.
    public let index: Int
    /// How the task has ended.
    public let status: TaskStatus
    /// The whole result, with fields such as `node`, `attempts`, `duration_ms` and `meta`.
    public let json: AnyJSON
    private let decode: ValueDecoding<Value>

    /// Returns nil unless `line` is a result.
    ///
    /// - Parameter batch: nil if the result names its batch.
    init?(_ line: ArraySlice<UInt8>, batch: String?, decode: @escaping ValueDecoding<Value>) {
      // The copy keeps a retained result from retaining the rest of its response.
      guard let result = try? JSONValue.parse(line.withUnsafeBytes(Array.init), depthLimit: 2 * JSONLimits.depth),
        let index = result["index"]?.int, let status = result["status"]?.string,
        let batch = batch ?? result["batch"]?.string
      else { return nil }
      self.batch = batch
      self.index = index
      self.status = TaskStatus(rawValue: status)
      self.decode = decode
      json = AnyJSON(result)
    }

    /// The `id` that the task was submitted with, if any.
    public var id: String? { json["id"]?.string }

    /// Why the task did not succeed, or `nil` if its status is `ok`.
    public var error: TaskError? { status == .ok ? nil : TaskError(status, json.value["error"]) }

    /// The value that the task has returned. Each access decodes it.
    ///
    /// - Throws: `error`, or one with the code `invalid_value` if the value is not a `Value`, as that of an added task
    ///   of another type may not be.
    public var value: Value {
      get throws(TaskError) {
        if let error { throw error }
        do { return try decode(json.value["value"] ?? .null) } catch { throw TaskError(invalidValue: error) }
      }
    }
  }

  /// How a task has ended. A later release may add statuses.
  public struct TaskStatus: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
    /// The task has succeeded.
    public static let ok = TaskStatus(rawValue: "ok")
    /// The task's last attempt has failed.
    public static let error = TaskStatus(rawValue: "error")
    /// The task was cancelled, or has missed its deadline.
    public static let cancelled = TaskStatus(rawValue: "cancelled")
    /// The task may have taken effect, and was not repeatable.
    public static let unknown = TaskStatus(rawValue: "unknown")

    /// The `status` field of the result.
    public let rawValue: String

    /// Creates the status with the given name.
    public init(rawValue: String) { self.rawValue = rawValue }

    /// The status's name.
    public var description: String { rawValue }
  }

  /// The reason why a task has no value.
  public struct TaskError: Error, Equatable, Sendable, CustomStringConvertible {
    /// How the task has ended. It is `ok` if only the value could not be decoded.
    public let status: TaskStatus
    /// The result's error code, such as `timeout`, `http_status` or `deadline`. A later release may add codes. If the
    /// result has none, this is the name of its status.
    public let code: String
    /// A human-readable description of the cause.
    public let message: String

    fileprivate init(_ status: TaskStatus, _ error: JSONValue?) {
      self.status = status
      code = error?["code"]?.string ?? status.rawValue
      message = error?["message"]?.string ?? "the task has ended with the status \(status)"
    }

    fileprivate init(invalidValue failure: TaskFailure) {
      status = .ok
      code = "invalid_value"
      message = failure.message
    }

    /// The code, followed by the message.
    public var description: String { "\(code): \(message)" }
  }
}
