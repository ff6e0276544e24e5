import Cron
import JSON
import Messages
import Net

/// The body of `PUT /schedules/{name}`. Its tasks are not validated yet.
struct ScheduleRequest: Sendable {
  private static let fields = ScheduleOptions.fields + ["batch"]

  let options: ScheduleOptions
  let submission: ScheduledSubmission
  let secrets: Secrets

  /// Blocks while it reads a time zone.
  ///
  /// - Parameter storedZone: the zone of the existing schedule, which this coordinator's system may lack.
  init(_ body: [UInt8], storedZone: ZoneInfo?) throws(Problem) {
    let json = try JSONValue(body: body)
    guard json.kind == .object else {
      throw .badRequest(#"A schedule must be an object such as {"cron":"0 3 * * *","batch":{…}}."#, pointer: "")
    }
    if let other = json.members?.map(\.key.truncated).first(where: { !Self.fields.contains($0) }) {
      throw .badRequest(
        "\(other) is not a known field; a schedule has \(Self.fields.joined(separator: ", ")).",
        pointer: JSONPointer(tokens: [other]).description)
    }
    options = try ScheduleOptions(json) { ZoneFiles.zone(named: $0) ?? (storedZone?.name == $0 ? storedZone : nil) }
    guard let batch = json["batch"], batch.kind == .object else {
      throw .badRequest(#"batch must be a submission, such as {"tasks":[{"task":"echo"}]}."#, pointer: "/batch")
    }
    let given = batch["secrets"].flatMap { $0.isNull ? nil : $0 }
    guard batch.bytes.count - (given?.bytes.count ?? 0) <= CoordinatorLimits.maxScheduledBytes else {
      throw ScheduleProblem.tooLarge
    }
    do { secrets = try BatchOptions.checked(secrets: given ?? Secrets().json) } catch {
      throw ScheduleProblem.inBatch(error)
    }
    submission = ScheduledSubmission(batch)
  }
}
