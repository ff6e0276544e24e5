import Batch
import Cron
import HTTP
import JSON
import Loop
import Messages
import Net

/// Parses requests and reads their time zones. Nil if it could not be started; the event loop then does that.
private let requestThread = try? BackgroundThread("schedules")

/// Serves `/schedules` and `/schedules/{name}`. A schedule submits the same batch at each tick.
///
/// Guarded by: the loop's thread.
final class ScheduleEndpoints {
  private let schedules: ScheduleRegistry
  private let editor: ScheduleEditor
  private let starter: RunStarter
  private let renderer: ScheduleRenderer
  private let journal: Journal
  private let log: Log

  init(
    schedules: ScheduleRegistry, editor: ScheduleEditor, starter: RunStarter,
    renderer: ScheduleRenderer, journal: Journal, log: Log
  ) {
    self.schedules = schedules
    self.editor = editor
    self.starter = starter
    self.log = log
    self.journal = journal
    self.renderer = renderer
  }

  func list(_ exchange: HTTPExchange) {
    var writer = JSONWriter()
    writer.object {
      $0.array("schedules") { array in
        for schedule in schedules.all.sorted(by: { $0.name < $1.name }) {
          array.object { renderer.write(schedule, into: &$0) }
        }
      }
    }
    exchange.respond(json: writer.bytes)
  }

  func serve(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    guard PoolName.isValid(name) else {
      throw .badRequest("'\(name)' is not a valid schedule name: use \(PoolName.form).")
    }
    switch exchange.request.method {
    case "PUT": try put(name, exchange)
    case "PATCH": try change(name, exchange)
    case "DELETE": drop(name, exchange)
    default: show(name, status: 200, exchange)
    }
  }

  private func show(_ name: String, status: Int, _ exchange: HTTPExchange) {
    guard let schedule = schedules[name] else { return exchange.respond(ScheduleProblem.missing(name)) }
    let document = JSONValue.object { renderer.write(schedule, into: &$0) }
    exchange.respond(
      status: status, headers: status == 201 ? ["Location": "/schedules/\(name)"] : [:], json: Array(document.bytes))
  }

  /// Returns the schedule if the caller may change it.
  private func find(_ name: String, _ exchange: HTTPExchange) throws(Problem) -> ScheduleRecord {
    guard let schedule = schedules[name] else { throw ScheduleProblem.missing(name) }
    if let caller = exchange.caller, caller.role < .operate, caller.name != schedule.owner {
      throw .notOwner("schedule", caller)
    }
    return schedule
  }

  /// Performs a change after those that came before it, and calls `respond` once it is durable. Responds with the error
  /// if the change fails or takes too long.
  private func perform(
    _ exchange: HTTPExchange, _ change: @escaping (@escaping SerialOperations.Completion) throws(Problem) -> Void,
    respond: @escaping () -> Void
  ) {
    let response = WaitList(on: exchange.loop)
    response.wait { $0.map { exchange.respond($0) } ?? respond() }
    schedules.operations.perform(
      { [journal] done throws(Problem) in
        if let failure = journal.engine.failure { throw .noSpace(failure) }
        try change(done)
      }, then: response.resumeAll)
  }

  // MARK: PUT

  private func put(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    try exchange.requireJSONBody()
    let zone = schedules[name]?.definition.options.zone
    exchange.collectBody(upTo: 2 * CoordinatorLimits.maxScheduledBytes) { [self] collected in
      let parse: @Sendable () -> Result<ScheduleRequest, Problem> = {
        collected.mapError { $0.status == 413 ? ScheduleProblem.tooLarge : Problem($0) }.flatMap { body in
          Result { () throws(Problem) in try ScheduleRequest(body, storedZone: zone) }
        }
      }
      let validate = { [self] in self.validate($0, of: name, exchange) }
      requestThread?.run(on: exchange.loop, parse, then: validate) ?? validate(parse())
    }
  }

  private func validate(_ parsed: Result<ScheduleRequest, Problem>, of name: String, _ exchange: HTTPExchange) {
    switch parsed {
    case .failure(let problem): exchange.respond(problem)
    case .success(let request):
      request.submission.validate(at: request.options.timing.tick(after: starter.clock()), on: exchange.loop) {
        [self] problem in problem.map { exchange.respond($0) } ?? store(request, as: name, exchange)
      }
    }
  }

  private func store(_ request: ScheduleRequest, as name: String, _ exchange: HTTPExchange) {
    var isNew = false
    perform(exchange) { [self] done throws(Problem) in
      isNew = schedules[name] == nil
      if isNew { return try editor.create(name, request, by: exchange.caller, done) }
      let schedule = try find(name, exchange)
      if !editor.isRepeat(request, of: schedule) { log.audit(.changeSchedule, name, by: exchange) }
      editor.replace(schedule, with: request, done)
    } respond: { [self] in
      show(name, status: isNew ? 201 : 200, exchange)
    }
  }

  // MARK: PATCH and DELETE

  private func change(_ name: String, _ exchange: HTTPExchange) throws(Problem) {
    _ = try find(name, exchange)
    try exchange.requireJSONBody()
    exchange.collectBody(upTo: CoordinatorLimits.maxChangeBytes) { [self] body in
      perform(exchange) { [self] done throws(Problem) in
        let change = try ChangeDocument(body.mapError { Problem($0) }.get(), of: .schedule)
        let schedule = try find(name, exchange)
        let secrets = try editor.check(change, of: schedule)
        if !change.secrets.isEmpty { log.audit(.changeSchedule, name, detail: "secrets", by: exchange) }
        if let isPaused = change.isPaused { log.audit(isPaused ? .pauseSchedule : .resumeSchedule, name, by: exchange) }
        editor.change(schedule, isPaused: change.isPaused, secrets: secrets, done)
      } respond: { [self] in
        show(name, status: 200, exchange)
      }
    }
  }

  private func drop(_ name: String, _ exchange: HTTPExchange) {
    perform(exchange) { [self] done throws(Problem) in
      _ = try find(name, exchange)
      log.audit(.dropSchedule, name, by: exchange)
      schedules.drop(name, done)
    } respond: {
      exchange.respond(status: 204)
    }
  }
}
