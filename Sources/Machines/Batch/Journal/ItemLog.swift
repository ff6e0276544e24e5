import Clockwork

/// A group of items to add to a pool (a shared list of values that tasks draw from). Either all of the items are
/// accepted, or none.
package struct ItemOffer {
  fileprivate var items: [ArraySlice<UInt8>]
  fileprivate let use: Pool.Use
  /// The request or the results that the items came from. This is recorded with the items, so that they are not added
  /// twice.
  let origin: ItemOrigin?
  let count: Int

  /// - Parameter use: whether the pool's items are single-use or reusable. It applies only if the pool has no such
  ///   usage mode yet.
  package init(_ items: [ArraySlice<UInt8>], _ use: Pool.Use, from origin: ItemOrigin?) {
    self.items = items
    self.use = use
    self.origin = origin
    count = items.count
  }
}

/// Writes a pool's item log, which is the journal log that holds its items.
struct ItemLog: IntakeLog {
  /// A fixed cost per item that is added to the item's size when limiting the work done in one event loop iteration.
  private static let overheadBytes = 256
  static let capacity = PoolLimits.maxItems
  static var closingRecord: JournalRecord { .poolClosed }

  var writer: LogWriter
  private(set) var manifest: PoolManifest
  /// The log offset of the record with which an offer set the pool's usage mode. Truncating that record resets the
  /// mode.
  private var decidedAt: Int?

  init(_ manifest: PoolManifest, total: Int) {
    self.manifest = manifest
    writer = LogWriter(LogID(manifest.id, .items), total: total)
  }

  mutating func write(
    _ offer: inout ItemOffer, from start: Int, _ limits: JournalMachine.Limits, into output: inout JournalOutput
  ) -> Int? {
    if manifest.use == .undecided, offer.use != .undecided {
      manifest.use = offer.use
      decidedAt = writer.mark.offset
      writer.append(.pool(manifest.bytes[...]))
    }
    var end = start
    var bytes = 0
    while end < offer.count, bytes < limits.itemBytesPerTurn {
      let record = JournalRecord.item(number: UInt32(writer.total), bytes: offer.items[end])
      writer.appendNumbered { record.write(into: &$0) }
      output.append(writer.takeFullChunk())
      bytes += offer.items[end].count + Self.overheadBytes
      end += 1
    }
    guard end == offer.count else { return end }
    writer.append(.itemsAccepted(total: writer.total, origin: (offer.origin?.bytes ?? [])[...]))
    offer.items = []
    return nil
  }

  func didCommit(_ offer: ItemOffer) {}

  mutating func didTruncate(to mark: LogWriter.Mark) {
    if let offset = decidedAt, offset >= mark.offset {
      manifest.use = .undecided
      decidedAt = nil
    }
  }
}
