import Batch
import Clockwork

/// A pool as the API knows it; what is free in it the machine knows.
///
/// Guarded by: the loop's thread.
final class PoolRecord {
  /// Its `use` may have been decided since.
  private let manifest: PoolManifest
  let journal: PoolJournal
  let intake: PoolIntake
  /// Batches that are being submitted and will take from it.
  var claims = 0
  /// Those of them that will put their results into it.
  var feedersToCome = 0
  /// The last batch that fed it has ended while another one was on its way.
  var closesWhenUnfed = false
  /// Whether any batch ever put its results into it.
  var wasFed = false
  /// Whether any batch's tasks were ever to be made of its items.
  var wasTaken = false
  /// When it was first seen closed, used up and taken from by nobody.
  var usedUpSince: Int64?
  /// What of its logs was lost, for people; nil for nothing.
  let damage: String?

  init(_ manifest: PoolManifest, _ journal: PoolJournal, damage: String? = nil, _ writer: JournalWriter) {
    (self.manifest, self.journal, self.damage) = (manifest, journal, damage)
    intake = PoolIntake(id: manifest.id, name: manifest.name, writer: writer)
  }

  var id: UUIDv7 { manifest.id }
  var name: String { manifest.name }
  var createdAt: Timestamp { manifest.createdAt }
  var use: Pool.Use { intake.writer.machine.use(ofPool: id) ?? manifest.use }
  var isLent: Bool { if case .lent = use { true } else { false } }
}
