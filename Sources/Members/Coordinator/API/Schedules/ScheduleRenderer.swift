import Batch
import Clockwork
import Cron
import JSON
import Messages

/// Writes the JSON body of `GET /schedules/{name}`. It never has the submission, whose tasks may contain credentials.
///
/// Guarded by: the loop's thread.
struct ScheduleRenderer {
  private static let maxListedRuns = 100

  let editor: ScheduleEditor
  let starter: RunStarter
  let health: ScheduleHealth
  let registry: BatchRegistry
  let runs: RunIndex

  func write(_ schedule: ScheduleRecord, into object: inout JSONWriter) {
    object.member("name", schedule.name)
    object.member("owner", ifPresent: schedule.owner)
    schedule.definition.options.write(into: &object)
    object.member("paused", schedule.isPaused)
    object.member("in_doubt", ifPresent: schedule.doubt?.rawValue)
    if case let names = editor.secretNames(of: schedule), !names.isEmpty { object.member("secret_names", names) }
    object.member("defined_at", schedule.batch.createdAt.rfc3339)
    let next = schedule.trigger.nextTick(after: starter.clock())
    object.member("next_at", schedule.isPaused ? JSONValue.null : .string(next.text))
    let findings = health.findings(of: schedule)
    object.member("blocked_by", findings.first?.blockedBy.map(JSONValue.string) ?? .null)
    object.member("problems", findings.map { Redactor().text($0.message(about: schedule)) })
    object.array("runs") { array in
      for run in runs.newestFirst(of: schedule.name, at: starter.clock()).prefix(Self.maxListedRuns) {
        array.object {
          $0.member("tick", run.tick.rfc3339)
          $0.member("batch", run.id.text)
          $0.member("state", ifPresent: registry.state(of: run.id))
        }
      }
    }
  }
}
