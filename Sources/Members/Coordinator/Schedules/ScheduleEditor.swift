import Batch
import Clockwork
import JSON
import Loop
import Messages
import Net

/// Applies the requests that create, change and drop schedules. Each method must run as one of the registry's
/// `operations`, and completes once its change is durable.
///
/// Guarded by: the loop's thread.
struct ScheduleEditor {
  typealias Completion = SerialOperations.Completion

  private let schedules: ScheduleRegistry
  private let starter: RunStarter
  private let batchQuota: BatchQuota
  private let controller: BatchController
  private let secrets: SecretStore
  private let fencing: Fencing

  init(
    schedules: ScheduleRegistry, starter: RunStarter, batchQuota: BatchQuota, controller: BatchController,
    secrets: SecretStore, fencing: Fencing
  ) {
    self.schedules = schedules
    self.starter = starter
    self.batchQuota = batchQuota
    self.controller = controller
    self.secrets = secrets
    self.fencing = fencing
  }

  /// The names of the schedule's secrets, including those whose values were lost.
  func secretNames(of schedule: ScheduleRecord) -> [String] {
    Set(schedule.batch.manifest.secretNames + (secrets[schedule.batch.id]?.names ?? [])).sorted()
  }

  func create(_ name: String, _ request: ScheduleRequest, by caller: Caller?, _ completion: @escaping Completion)
    throws(Problem)
  {
    guard schedules.count < CoordinatorLimits.maxSchedules else { throw ScheduleProblem.tooMany }
    try batchQuota.admitBatch(of: caller)
    let definition = ScheduleDefinition(
      options: request.options, submission: request.submission, isOwnedByToken: caller?.hasToken == true)
    schedules.define(name, as: definition, owner: caller?.name, secrets: request.secrets, at: starter.clock()) {
      starter.check()
      completion($0)
    }
  }

  /// Whether `replace` would change nothing.
  func isRepeat(_ request: ScheduleRequest, of schedule: ScheduleRecord) -> Bool {
    keepsDefinition(request, of: schedule) && request.secrets == secrets[schedule.batch.id] ?? Secrets()
  }

  private func keepsDefinition(_ request: ScheduleRequest, of schedule: ScheduleRecord) -> Bool {
    request.options.text == schedule.definition.options.text && request.secrets.names == secretNames(of: schedule)
      && request.submission.encoded.bytes == schedule.definition.submission.encoded.bytes
  }

  /// Keeps the owner and the pause. An equal request keeps the definition too, and with it a tick that is due.
  func replace(_ schedule: ScheduleRecord, with request: ScheduleRequest, _ completion: @escaping Completion) {
    guard !keepsDefinition(request, of: schedule) else { return store(request.secrets, for: schedule, completion) }
    // The new definition has only later ticks, so one that has just become due must start first.
    let now = starter.clock()
    starter.startIfDue(schedule, at: now) {
      var definition = schedule.definition
      definition.options = request.options
      definition.submission = request.submission
      definition.startsPaused = schedule.isPaused
      definition.doubt = schedule.doubt
      schedules.define(
        schedule.name, as: definition, owner: schedule.owner, secrets: request.secrets, at: now, completion)
    }
  }

  /// Returns the schedule's secrets after the change, and refuses a resume that would lack one.
  func check(_ change: ChangeDocument, of schedule: ScheduleRecord) throws(Problem) -> Secrets {
    if change.isPaused == false, let name = secrets.missingNames(for: schedule.batch, given: change.secrets).first {
      throw .missingSecret(name)
    }
    return try BatchOptions.checked(secrets: change.secrets.json, over: secrets[schedule.batch.id] ?? Secrets())
  }

  func change(_ schedule: ScheduleRecord, isPaused: Bool?, secrets: Secrets, _ completion: @escaping Completion) {
    if isPaused == false, schedule.isPaused { return resume(schedule, secrets: secrets, completion) }
    store(secrets, for: schedule) { failure in
      guard failure == nil, isPaused == true else { return completion(failure) }
      controller.change(schedule.batch, isPaused: true, BatchChange()) { completion(nil) }
    }
  }

  /// Stores a new definition, which has no tick in the past. So a tick that another coordinator may have run is not
  /// repeated.
  private func resume(_ schedule: ScheduleRecord, secrets: Secrets, _ completion: @escaping Completion) {
    var definition = schedule.definition
    definition.startsPaused = false
    definition.doubt = nil
    let wasInDoubt = schedule.doubt != nil
    schedules.define(schedule.name, as: definition, owner: schedule.owner, secrets: secrets, at: starter.clock()) {
      // As for a batch in doubt, the operator has decided to continue with this copy of the data.
      if wasInDoubt, $0 == nil { fencing.feed(.takeOver(reusesItems: false)) }
      completion($0)
    }
  }

  private func store(_ new: Secrets, for schedule: ScheduleRecord, _ completion: @escaping Completion) {
    guard new != secrets[schedule.batch.id] else { return completion(nil) }
    secrets.store(new, for: schedule.batch.id) { completion($0.map(Problem.secretsNotStored)) }
  }
}
