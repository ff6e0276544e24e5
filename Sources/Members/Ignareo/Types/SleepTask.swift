internal import JSON
internal import Messages

/// The built-in `sleep` task type, which waits for the given number of seconds and returns its arguments.
enum SleepTask {
  static let type = TaskType(
    name: "sleep", summary: "sleeps for the given number of seconds and returns it",
    schema: .object { schema in
      schema.member("type", "object")
      schema.object("properties") {
        $0.writeSchema(
          "seconds", "duration in seconds", "1.5", raw: #"{"type":"number","minimum":0,"maximum":2592000}"#)
      }
      schema.member("required", ["seconds"])
      schema.member("additionalProperties", false)
    }
  ) { value, _ throws(ArgumentError) in
    var seconds: Argument?
    for (name, argument) in try Argument(value).members() {
      switch name {
      case "seconds": seconds = argument
      default: throw argument.unknown(among: ["seconds"])
      }
    }
    guard let seconds else { throw ArgumentError("/seconds is missing", pointer: "/seconds") }
    let duration = try seconds.seconds(upTo: Limits.maxTimeout, allowingZero: true)
    let result = value
    return PreparedTask(isRepeatable: true) { context in
      try await context.sleep(duration)
      return result
    }
  }
}
