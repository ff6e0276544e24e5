internal import JSON
internal import Messages

/// The built-in `fail` task type, for trying out error handling. A task fails with the given code and message, either
/// always or for its first few attempts.
enum FailTask {
  static let type = TaskType(
    name: "fail", summary: "fails with a code and a message, always or for its first attempts",
    schema: .object { schema in
      schema.member("type", "object")
      schema.object("properties") { properties in
        let codes = JSONValue.object { $0.member("enum", TaskFailure.Code.allCases.map(\.rawValue)) }
        properties.writeSchema("code", "the error's code", #""connect""#, raw: codes.text)
        properties.writeSchema("message", "the error's message", #""no route""#, raw: #"{"type":"string"}"#)
        properties.writeSchema(
          "times", "number of attempts that fail before one succeeds; if omitted, all fail", "2",
          raw: #"{"type":"integer","minimum":0}"#)
      }
      schema.member("additionalProperties", false)
    }
  ) { value, _ throws(ArgumentError) in
    var code = TaskFailure.Code.internal
    var message = "failed as requested"
    var times = Int.max
    for (name, argument) in try Argument(value).members() {
      switch name {
      case "code": code = try Self.code(argument)
      case "message": message = try argument.string()
      case "times": times = try argument.integer(in: 0...Int(Int32.max))
      default: throw argument.unknown(among: ["code", "message", "times"])
      }
    }
    // A `badArguments` failure is not retryable, unless `times` says that a later attempt will succeed.
    let isRetryable = code != .badArguments || value["times"] != nil
    let failure = TaskFailure(code, message, isRetryable: isRetryable, mayHaveTakenEffect: false)
    let failures = times
    return PreparedTask(isRepeatable: true) { context in
      guard context.attempt > failures else { throw failure }
      return .object { $0.member("attempt", context.attempt) }
    }
  }

  private static func code(_ argument: Argument) throws(ArgumentError) -> TaskFailure.Code {
    guard let code = TaskFailure.Code(rawValue: try argument.string()) else {
      let validCodes = TaskFailure.Code.allCases.map(\.rawValue).joined(separator: ", ")
      throw argument.invalid("must be one of \(validCodes)")
    }
    return code
  }
}
