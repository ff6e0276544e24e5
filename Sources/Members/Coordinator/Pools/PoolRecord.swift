import Batch
import Clockwork

/// The coordinator's record of one pool: a collection of input values (items) from which batches build tasks. A batch
/// can also feed a pool, by adding its results as items. `PoolMachine` tracks which items are free.
///
/// Guarded by: the loop's thread.
final class PoolRecord {
  /// The pool's metadata as of its creation. Its `use` (whether items are single-use or reusable) may be outdated,
  /// because that can be decided later.
  private let manifest: PoolManifest
  let journal: PoolJournal
  /// Adds items to the pool, and closes it.
  let intake: PoolIntake
  /// The number of batches that are being submitted and will take from this pool or feed it.
  var claims = 0
  /// The number of batches that are being submitted and will feed this pool.
  var pendingProducerCount = 0
  /// Whether to close the pool once no batch feeds it or is about to. Set when a feeding batch ends while another one
  /// is still running or being submitted.
  var closesWhenUnfed = false
  /// Whether any batch has ever fed this pool.
  var wasFed = false
  /// Whether any batch has ever used this pool as a source of items.
  var wasTaken = false
  /// Whether a request with an idempotency key has ever added items.
  var hasKeys = false
  /// When the pool was first found to be closed, empty and unused. The unit is milliseconds of cumulative uptime (the
  /// total time that coordinators have run on this journal).
  var usedUpSince: Int64?
  /// A description of the corruption in the pool's logs for the user, or nil if there is none.
  let corruption: String?

  init(_ manifest: PoolManifest, _ journal: PoolJournal, corruption: String? = nil, _ writer: JournalWriter) {
    self.manifest = manifest
    self.journal = journal
    self.corruption = corruption
    intake = PoolIntake(id: manifest.id, name: manifest.name, writer: writer)
  }

  var id: UUIDv7 { manifest.id }
  var name: String { manifest.name }
  var createdAt: Timestamp { manifest.createdAt }
  /// Whether the items are used once or are reusable.
  var use: Pool.Use { intake.writer.machine.use(ofPool: id) ?? manifest.use }
  /// Whether the items are reusable, that is, lent to tasks repeatedly.
  var isLent: Bool { if case .lent = use { true } else { false } }
}
