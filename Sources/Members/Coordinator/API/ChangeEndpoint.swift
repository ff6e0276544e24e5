import Batch
import Clockwork
import HTTP
import JSON
import Messages
import Net

/// The body of `PATCH /batches/{id}`, `PATCH /queues/{name}` and `PATCH /schedules/{name}`.
struct ChangeDocument: Equatable {
  enum Subject {
    case batch, queue, schedule

    fileprivate var fields: [String] {
      switch self {
      case .batch: ["paused", "priority", "limits", "stop_after", "secrets", "resend"]
      case .queue: Subject.batch.fields + QueueSettings.fields
      case .schedule: ["paused", "secrets"]
      }
    }
  }

  private(set) var isPaused: Bool?
  /// Whether resuming the batch resends its unfinished tasks that must not run twice. This applies to a batch that was
  /// paused because another coordinator may already have run them.
  private(set) var resends = false
  let change: BatchChange
  /// New values for the batch's secrets (named credentials that its tasks refer to).
  private(set) var secrets = Secrets()

  /// The changed fields other than `paused`, for the audit log.
  var changedFields: [String] {
    var fields: [String] = []
    if let priority = change.priority { fields.append("priority=\(priority)") }
    if let stopAfter = change.stopAfter { fields.append("stop_after=\(stopAfter)") }
    if !change.limits.isEmpty { fields.append("limits") }
    if !secrets.isEmpty { fields.append("secrets") }
    for setting in JSONValue.object({ change.queue.write(into: &$0) }).members ?? [] {
      fields.append("\(setting.key.string)=\(setting.value.text)")
    }
    return fields
  }

  init(secrets: Secrets) {
    self.secrets = secrets
    change = BatchChange()
  }

  init(_ body: [UInt8], of subject: Subject = .batch) throws(Problem) {
    let value = try JSONValue(body: body)
    guard value.kind == .object, let members = value.members, !members.isEmpty else {
      let form =
        subject == .schedule
        ? #"paused or secrets, such as {"paused":true}"# : #"paused, priority or limits, such as {"priority":5}"#
      throw .badRequest("A change is an object with \(form), not \(value.kind.nameWithArticle).", pointer: "")
    }
    try Self.checkFields(of: value, allowed: subject.fields)
    if let paused = value["paused"] {
      guard let flag = paused.bool else { throw .badRequest("paused must be true or false.", pointer: "/paused") }
      isPaused = flag
    }
    if let resend = value["resend"] {
      guard let flag = resend.bool, isPaused == false else {
        throw .badRequest("resend must be true or false, and requires \"paused\":false.", pointer: "/resend")
      }
      resends = flag
    }
    if let given = value["secrets"] { secrets = try BatchOptions.checked(secrets: given) }
    do throws(TaskSpecError) { change = try BatchChange(value) } catch {
      throw .badRequest("\(error.pointer): \(error.detail).", pointer: error.pointer.description)
    }
  }

  private static func checkFields(of value: JSONValue, allowed: [String]) throws(Problem) {
    func firstField(of object: JSONValue?, outside allowed: [String]) -> String? {
      object?.members?.map(\.key.string).first { !allowed.contains($0) }
    }
    if let other = firstField(of: value, outside: allowed) {
      let reason =
        QueueSettings.fields.contains(other) ? "applies only to PATCH /queues/{name}" : "is not a known field"
      throw .badRequest(
        "\(other) \(reason); these can be changed: \(allowed.joined(separator: ", ")).",
        pointer: JSONPointer(tokens: [other]).description)
    }
    if let other = firstField(of: value["defaults"], outside: QueueSettings.changeableDefaults) {
      throw .badRequest(
        "The default \(other) cannot be changed, only \(QueueSettings.changeableDefaults.joined(separator: " and ")); "
          + "set it in each task or request.",
        pointer: JSONPointer(tokens: ["defaults", other]).description)
    }
  }
}

/// Handles `PATCH /batches/{id}`, which pauses or resumes a running batch, or changes its settings. Limits are set per
/// key, which is a host or custom string whose tasks share a rate limit.
///
/// Guarded by: the loop's thread.
final class ChangeEndpoint {
  private let dispatcher: Dispatcher
  private let leases: LeaseBroker
  private let renderer: BatchRenderer
  private let changer: BatchChanger

  init(dispatcher: Dispatcher, leases: LeaseBroker, renderer: BatchRenderer, changer: BatchChanger) {
    self.dispatcher = dispatcher
    self.leases = leases
    self.renderer = renderer
    self.changer = changer
  }

  /// Changes a running batch, and responds once the change is durable.
  func change(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    try exchange.requireJSONBody()
    exchange.collectBody(upTo: CoordinatorLimits.maxChangeBytes) { [self] result in
      do throws(Problem) {
        switch result {
        case .success(let body): try change(batch, try ChangeDocument(body), exchange)
        case .failure(let error): throw Problem(error)
        }
      } catch { exchange.respond(error) }
    }
  }

  private func change(_ batch: BatchRecord, _ document: ChangeDocument, _ exchange: HTTPExchange) throws(Problem) {
    guard batch.outcome == nil else {
      throw Problem(
        status: 409, code: "batch_ended", title: "The batch has ended",
        detail: "Only a running batch can be changed.",
        instance: exchange.request.path)
    }
    // Reject keys that no task uses, unless the batch is open and may still get such tasks. Also accept a key on which
    // a node holds a lease (the right to send requests), because a host that is reached only by redirects appears in no
    // task.
    let named = batch.isOpen ? [] : document.change.limits.keys.filter { $0 != BatchOverride.wildcardKey }
    let keys = named.filter { !leases.isLeased(key: $0) }.sorted()
    if let key = dispatcher.scheduler.unknownKeys(among: keys, in: batch.id).first {
      throw .badRequest(
        "No task of the batch has the key '\(key)'. The key is a task's `key` field; with \"@host\" or --limit, "
          + "it is the host of the task's URL, without the port.",
        pointer: JSONPointer(tokens: ["limits", key]).description)
    }
    let request = ChangeRequest(document: document, exchange: exchange) { batch.outcome == nil ? [batch] : [] }
    try changer.start(request, auditedAs: .batch(batch.id)) { [renderer] in renderer.bytes(of: batch) }
  }
}
