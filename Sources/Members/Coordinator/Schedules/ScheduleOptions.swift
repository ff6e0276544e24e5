import Cron
import JSON
import Messages
import Net

/// When a schedule starts its runs. `PUT /schedules/{name}`, its response and the journal have the same JSON members.
struct ScheduleOptions: Sendable {
  static let fields = ["cron", "time_zone", "every_s", "catch_up_s", "overlap"]
  private static let utc = "UTC"

  let timing: Timing
  let catchUpSeconds: Int
  let allowsOverlap: Bool

  /// - Parameter zone: looks up a time zone by its name.
  init(_ json: JSONValue, zone: (String) -> ZoneInfo?) throws(Problem) {
    let members = Members(json: json)
    switch (try members.string("cron"), try members.integer("every_s", in: Timing.intervalRange)) {
    case (let text?, nil):
      let name = try members.string("time_zone") ?? Self.utc
      timing = .cron(try Self.expression(text), name == Self.utc ? nil : try Self.zone(named: name, zone))
    case (nil, let seconds?):
      guard try members.string("time_zone") ?? Self.utc == Self.utc else {
        throw .badRequest("time_zone needs cron, because every_s is counted from the epoch.", pointer: "/time_zone")
      }
      timing = .interval(Int64(seconds))
    default:
      throw .badRequest(#"A schedule needs either cron, such as "0 3 * * *", or every_s, such as 600."#, pointer: "")
    }
    catchUpSeconds = try members.integer("catch_up_s", in: Trigger.catchUpRange) ?? 3_600
    let overlap = try members.string("overlap") ?? "forbid"
    guard ["allow", "forbid"].contains(overlap) else {
      throw .badRequest(#"overlap must be "allow" or "forbid"."#, pointer: "/overlap")
    }
    allowsOverlap = overlap == "allow"
  }

  /// Nil for an interval, and for UTC.
  var zone: ZoneInfo? { if case .cron(_, let zone) = timing { zone } else { nil } }

  /// Equal for the same options, however a request has spelled them.
  var text: String { JSONValue.object { write(into: &$0) }.text }

  func write(into object: inout JSONWriter) {
    switch timing {
    case .interval(let seconds): object.member("every_s", seconds)
    case .cron(let expression, let zone):
      object.member("cron", expression.text)
      object.member("time_zone", zone?.name ?? Self.utc)
    }
    object.member("catch_up_s", catchUpSeconds)
    object.member("overlap", allowsOverlap ? "allow" : "forbid")
  }

  private static func expression(_ text: String) throws(Problem) -> CronExpression {
    do { return try CronExpression(text) } catch { throw .badRequest("cron \(error.message).", pointer: "/cron") }
  }

  private static func zone(named name: String, _ find: (String) -> ZoneInfo?) throws(Problem) -> ZoneInfo {
    if let zone = find(name) { return zone }
    throw .badRequest(
      "time_zone '\(name.prefix(64))' is not among the coordinator's zones. Use a name such as Europe/Berlin, and "
        + "install the package tzdata there if it is missing.", pointer: "/time_zone")
  }

  /// Reads the members of an object. A null value is the same as no member.
  private struct Members {
    let json: JSONValue

    func string(_ name: String) throws(Problem) -> String? { try value(name, "a string", \.string) }

    func integer(_ name: String, in range: ClosedRange<Int>) throws(Problem) -> Int? {
      try value(name, "an integer from \(range.lowerBound) to \(range.upperBound)") { value in
        value.int.flatMap { range.contains($0) ? $0 : nil }
      }
    }

    private func value<Value>(_ name: String, _ expected: String, _ read: (JSONValue) -> Value?) throws(Problem)
      -> Value?
    {
      guard let member = json[name], !member.isNull else { return nil }
      if let value = read(member) { return value }
      throw .badRequest("\(TaskFields.invalidValue(name, expected, member).detail).", pointer: "/\(name)")
    }
  }
}
