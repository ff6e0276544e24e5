import Batch
import Clockwork
import Loop
import Messages
import Net

/// Creates the segments of queues, and copies a queue's configuration from one segment to the next. A queue is a chain
/// of batches, called segments.
///
/// Guarded by: the loop's thread.
struct SegmentFactory {
  /// The initial settings of a segment, apart from its `QueueMembership` (the queue's identity and the segment's
  /// number).
  struct Configuration {
    var owner: String?
    var defaults: [UInt8]?
    var trace: TraceParent?
    /// The settings that can be changed later, such as limits and priority.
    var change = BatchChange()
    var secrets = Secrets()
    /// The names of all secrets, including those whose values were lost.
    var secretNames: [String] = []
  }

  typealias Completion = (Result<BatchRecord, Problem>) -> Void

  private let creator: BatchCreator
  private let dispatcher: Dispatcher
  private let controller: BatchController
  private let secrets: SecretStore
  private let journal: Journal

  init(
    creator: BatchCreator, dispatcher: Dispatcher, controller: BatchController, secrets: SecretStore, journal: Journal
  ) {
    self.creator = creator
    self.dispatcher = dispatcher
    self.controller = controller
    self.secrets = secrets
    self.journal = journal
  }

  /// - Parameter membership: called with the new batch's ID.
  func create(
    _ configuration: Configuration, membership: (UUIDv7) -> QueueMembership, _ completion: @escaping Completion
  ) {
    if let failure = journal.engine.failure { return completion(.failure(.noSpace(failure))) }
    let draft = creator.makeDraft()
    draft.change = configuration.change
    var manifest = BatchManifest(id: draft.id, createdAt: WallClock.now)
    let membership = membership(draft.id)
    manifest.kind = .segment(membership)
    manifest.name = membership.name
    manifest.isOpen = true
    manifest.owner = configuration.owner
    manifest.defaults = configuration.defaults
    manifest.trace = configuration.trace
    manifest.secretNames = Set(configuration.secretNames + configuration.secrets.names).sorted()
    creator.commit(draft, as: manifest, secrets: configuration.secrets) { created in
      if case .success(let segment) = created { dispatcher.pauseIfSecretsAreMissing(segment) }
      completion(created)
    }
  }

  func createSuccessor(of segment: BatchRecord, _ membership: QueueMembership, _ completion: @escaping Completion) {
    let manifest = segment.manifest
    let configuration = Configuration(
      owner: manifest.owner, defaults: manifest.defaults, trace: manifest.trace, change: segment.change.inheritable,
      secrets: secrets[segment.id] ?? Secrets(), secretNames: manifest.secretNames)
    create(configuration, membership: { _ in membership }, completion)
  }

  /// Copies the secrets, the changed settings and the paused state from `segment` to `successor`.
  ///
  /// - Parameter completion: called once the copy is durable.
  func copyConfiguration(
    from segment: BatchRecord, to successor: BatchRecord, _ completion: @escaping (Problem?) -> Void
  ) {
    // A successor receives tasks only after its configuration is durable, so one that has tasks needs no copy.
    guard successor.isOpen, successor.total == 0 else { return completion(nil) }
    let changedSecrets = secrets[segment.id].flatMap { $0 == secrets[successor.id] ? nil : $0 }
    secrets.store(changedSecrets ?? Secrets(), for: successor.id) { failure in
      if let failure { return completion(.secretsNotStored(failure)) }
      controller.change(successor, isPaused: segment.isPaused ? true : nil, segment.change.inheritable) {
        completion(nil)
      }
    }
  }
}

extension BatchChange {
  /// The settings that the next segment inherits. They exclude `doubt` (a record that another coordinator may have run
  /// the tasks), which applies to one batch only.
  fileprivate var inheritable: BatchChange {
    var change = self
    change.doubt = nil
    return change
  }
}
