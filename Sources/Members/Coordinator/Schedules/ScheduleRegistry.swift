import Batch
import Clockwork
import Loop
import Messages
import Net

/// The coordinator's schedules. A schedule submits the same batch at each tick.
///
/// A schedule exists while a batch that stores one of its definitions is open. To change it, a new definition is stored
/// first, and the old one is closed afterwards. The newest wins, so a crash in between loses nothing.
///
/// Guarded by: the loop's thread.
final class ScheduleRegistry {
  /// Every change of a schedule and every start of a run goes through this, so that none sees another half done.
  let operations: SerialOperations
  private let registry: BatchRegistry
  private let creator: BatchCreator
  private let secrets: SecretStore
  private let fencing: Fencing
  private let log: Log
  /// The open definitions by name, oldest first. There are several only until the older ones are closed.
  private var definitions: [String: [ScheduleRecord]] = [:]

  init(
    registry: BatchRegistry, creator: BatchCreator, secrets: SecretStore, fencing: Fencing, loop: EventLoop, log: Log
  ) {
    self.registry = registry
    self.creator = creator
    self.secrets = secrets
    self.fencing = fencing
    self.log = log
    operations = SerialOperations(on: loop)
  }

  subscript(name: String) -> ScheduleRecord? { definitions[name]?.last }
  /// In no particular order.
  var all: [ScheduleRecord] { definitions.values.compactMap(\.last) }
  var count: Int { definitions.count }

  /// Finds the schedules among the restored batches, and finishes the changes that a crash has interrupted. Blocks
  /// while it reads time zones.
  func restore() {
    for batch in registry.definitions.values where batch.isOpen {
      guard let name = batch.name, case .definition(let bytes) = batch.manifest.kind,
        let definition = ScheduleDefinition(bytes, zone: { ZoneFiles.zone(named: $0) })
      else {
        log.error("schedule_unreadable", ["batch": batch.id.text, "effect": "it is left as it is and starts no run"])
        continue
      }
      definitions[name, default: []].append(ScheduleRecord(name, definition, storedIn: batch))
      definitions[name]?.sort { $0.definition.revision < $1.definition.revision }
    }
    for (name, records) in definitions where records.count > 1 {
      operations.perform({ [self] in close(name, keeping: 1, $0) }, then: { _ in })
    }
  }

  /// Creates a schedule, or replaces its definition.
  ///
  /// - Parameter time: the schedule has only later ticks.
  func define(
    _ name: String, as definition: ScheduleDefinition, owner: String?, secrets: Secrets, at time: Timestamp,
    _ completion: @escaping (Problem?) -> Void
  ) {
    var definition = definition
    definition.revision = (self[name]?.definition.revision ?? 0) + 1
    let draft = creator.makeDraft()
    var manifest = BatchManifest(id: draft.id, name: name, createdAt: time)
    manifest.isOpen = true
    manifest.owner = owner
    manifest.secretNames = secrets.names
    manifest.kind = .definition(definition.bytes)
    let applyDoubt = fencing.watchCommit()
    creator.commit(draft, as: manifest, secrets: secrets) { [self] created in
      switch created {
      case .failure(let problem): completion(problem)
      case .success(let batch):
        definitions[name, default: []].append(ScheduleRecord(name, definition, storedIn: batch))
        // The change holds even if closing fails. The next change or restart then closes the old definition.
        applyDoubt(batch) { [self] in close(name, keeping: 1) { _ in completion(nil) } }
      }
    }
  }

  /// Deletes a schedule. Its runs stay.
  func drop(_ name: String, _ completion: @escaping (Problem?) -> Void) { close(name, keeping: 0, completion) }

  /// Closes definitions, oldest first, so that no crash brings an older one back. `BatchRegistry` then deletes them.
  private func close(_ name: String, keeping count: Int, _ completion: @escaping (Problem?) -> Void) {
    guard let records = definitions[name], records.count > count, let intake = records[0].batch.intake else {
      return completion(nil)
    }
    intake.close { [self] failure in
      guard failure == nil else { return completion(failure) }
      secrets.erase(records[0].batch.id)
      definitions[name] = records.count == 1 ? nil : Array(records.dropFirst())
      close(name, keeping: count, completion)
    }
  }
}
