import Batch
import Clockwork
import Loop

/// Recovery of pools at startup. A pool is a collection of input values (items) from which batches build tasks. Its
/// `items.log` holds the pool's manifest and items, and its `uses.log` records which items tasks have used.
extension JournalOpening {
  /// Reads all pools. An unreadable pool does not affect the others, but batches get no more items from it.
  ///
  /// - Returns: the pools whose logs show no sign that their creation was ever acknowledged to a client.
  func readPools(into contents: inout Contents) -> [UUIDv7] {
    var unacknowledged: [UUIDv7] = []
    do throws(FileError) {
      for id in try identifiers(in: directory.pools) {
        do throws(FileError) {
          if let pool = try readPool(id, &contents) {
            contents.pools.append(pool)
          } else if let reason = try evidenceOfAcceptance(ofPool: id) {
            reportUnreadable(id, reason, &contents)
          } else {
            unacknowledged.append(id)
          }
        } catch {
          contents.unreadable.append(Unreadable(kind: .pool, path: directory.path(ofPool: id), reason: error.text))
        }
      }
    } catch {
      contents.unreadable.append(Unreadable(kind: .pool, path: directory.pools, reason: error.text))
    }
    return unacknowledged
  }

  /// Removes pools whose creation was never acknowledged. A pool that a batch refers to must have been acknowledged, so
  /// it is reported as unreadable instead. Nothing is removed while any batch is unreadable.
  func removePools(_ unacknowledged: [UUIDv7], _ contents: inout Contents) {
    guard !unacknowledged.isEmpty else { return }
    var referenced = contents.poolsOfEndedBatches
    for case .running(let recovery) in contents.batches.lazy.map(\.state) {
      referenced.formUnion(recovery.manifest?.pools ?? [])
    }
    let areAllBatchesReadable = contents.unreadable.allSatisfy { $0.kind != .batch }
    for id in unacknowledged {
      if referenced.contains(id) {
        reportUnreadable(id, "items.log has no pool record, but batches take from the pool", &contents)
      } else if areAllBatchesReadable {
        do throws(FileError) { try directory.remove(id) } catch {
          contents.unreadable.append(Unreadable(kind: .pool, path: directory.path(ofPool: id), reason: error.text))
        }
      }
    }
  }

  private func reportUnreadable(_ id: UUIDv7, _ reason: String, _ contents: inout Contents) {
    let remedy = "restore the directory from a backup and restart, or delete it"
    contents.unreadable.append(
      Unreadable(kind: .pool, path: directory.path(ofPool: id), reason: "\(reason); \(remedy)"))
  }

  /// Reads one pool. Returns nil unless its item log contains its manifest.
  private func readPool(_ id: UUIDv7, _ contents: inout Contents) throws(FileError) -> RecoveredPool? {
    var recovery = PoolRecovery()
    let items = LogID(id, .items)
    let itemsScan = try directory.scan(items) { offset, payload in
      recovery.applyItemRecord(payload, at: offset)
      return true
    }
    guard let itemsScan else { return nil }
    recovery.endItems(itemsScan.scanner)
    guard recovery.manifest?.id == id else { return nil }
    // Items after `committedEnd` were never acknowledged, so they are truncated along with any torn write.
    let end = min(itemsScan.end, recovery.committedEnd)
    try truncate(items, at: end, itemsScan, &contents)
    var bytes: [LogID.Kind: Int] = [.items: end, .uses: 0]
    let uses = LogID(id, .uses)
    let usesScan = try directory.scan(uses) { _, payload in
      recovery.applyUseRecord(payload)
      return true
    }
    if let usesScan {
      recovery.endUses(usesScan.scanner)
      try truncate(uses, at: usesScan.end, usesScan, &contents)
      bytes[.uses] = usesScan.end
    }
    return RecoveredPool(recovery: recovery, bytes: bytes)
  }

  /// Describes evidence that a pool may have been acknowledged although its manifest is missing. Returns nil if the
  /// pool was certainly never acknowledged.
  private func evidenceOfAcceptance(ofPool id: UUIDv7) throws(FileError) -> String? {
    if let corruption = try corruption(of: LogID(id, .items)) { return corruption }
    guard let bytes = try directory.byteCount(of: LogID(id, .uses)), bytes > 0 else { return nil }
    return "items.log has no pool record, but there are \(bytes) bytes of its uses"
  }
}

extension JournalOpening.Contents {
  /// The pools, except for the internal ones that store a queue's dead letters (failed tasks) or idempotency keys.
  var ordinaryPools: [JournalOpening.RecoveredPool] { pools.filter { $0.recovery.manifest?.isInternal != true } }
}
