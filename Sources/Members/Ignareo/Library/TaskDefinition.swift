internal import JSON

/// The name, properties and types of a task type, without the function that implements it.
///
/// Declare a definition once, and share it between the node that registers the function and the code that spawns or
/// adds such tasks. The compiler then checks their arguments and values. `Arguments` and `Value` are each `Codable` or
/// `Void`. `Void` is encoded as `null`, and a type with `Void` arguments accepts any JSON. `URL`, `Decimal` and `Data`
/// are encoded as Foundation's `JSONEncoder` does: as a string, a number and a Base64 string.
///
/// ```swift
/// struct Page: Codable, Sendable { let url: String }
/// let length = TaskDefinition<Page, Int>("length", repeatable: true, summary: "measures a page")
///
/// var tasks = TaskTypes.builtIn
/// tasks.register(length) { page, context in
///   try await context.session().get(page.url).checked().body.count
/// }
/// ```
public struct TaskDefinition<Arguments: Sendable, Value: Sendable>: Sendable {
  /// The name by which tasks refer to the type: 1 to 64 ASCII alphanumeric characters, `-`, `_` or `.`.
  public let name: String
  /// Whether a task may run again after an attempt that may have taken effect. A submitted task can override this.
  ///
  /// If `false`, an attempt counts as having taken effect as soon as its function starts, so no failure of the function
  /// is retried. To retry one step that is safe to repeat, use `TaskContext.retry(_:_:)` inside the function.
  public let isRepeatable: Bool
  /// A one-line description of the type, which `GET /task-types` returns.
  public let summary: String
  /// The timeout of one attempt, for tasks that do not set their own.
  public let timeout: Duration
  let arguments: JSONCodec<Arguments>
  let value: JSONCodec<Value>

  private init(
    _ name: String, _ isRepeatable: Bool, _ summary: String, _ timeout: Duration, arguments: JSONCodec<Arguments>,
    value: JSONCodec<Value>
  ) {
    self.name = name
    self.isRepeatable = isRepeatable
    self.summary = summary
    self.timeout = timeout
    self.arguments = arguments
    self.value = value
  }

  /// Defines a task type with arguments and a value. The timeout defaults to 60 seconds.
  public init(_ name: String, repeatable: Bool, summary: String, timeout: Duration = .seconds(60))
  where Arguments: Codable, Value: Codable {
    self.init(name, repeatable, summary, timeout, arguments: .codable, value: .codable)
  }

  /// Defines a task type that returns no value. The timeout defaults to 60 seconds.
  public init(_ name: String, repeatable: Bool, summary: String, timeout: Duration = .seconds(60))
  where Arguments: Codable, Value == Void {
    self.init(name, repeatable, summary, timeout, arguments: .codable, value: .void)
  }

  /// Defines a task type that takes no arguments. The timeout defaults to 60 seconds.
  public init(_ name: String, repeatable: Bool, summary: String, timeout: Duration = .seconds(60))
  where Arguments == Void, Value: Codable {
    self.init(name, repeatable, summary, timeout, arguments: .void, value: .codable)
  }

  /// Defines a task type that takes no arguments and returns no value. The timeout defaults to 60 seconds.
  public init(_ name: String, repeatable: Bool, summary: String, timeout: Duration = .seconds(60))
  where Arguments == Void, Value == Void {
    self.init(name, repeatable, summary, timeout, arguments: .void, value: .void)
  }

  /// Decodes a task's value. This fails if the type that ran the task has the definition's name, but another value.
  func decodeValue(_ json: JSONValue) throws(TaskFailure) -> Value {
    do { return try value.decode(json) } catch {
      let place = error.pointer.flatMap { $0.isEmpty ? nil : " at \($0)" } ?? ""
      throw TaskFailure(
        .internal, "the value of '\(name)' does not match its definition's \(Value.self)\(place)", isRetryable: false)
    }
  }
}
