import Clockwork
import Loop

/// Tracks the peers (the other cluster members) and saves their gossip addresses to the `PeersFile` in the data
/// directory, so that this member can rejoin its cluster after a restart. The file is written shortly after a peer
/// joins, changes its address, dies or leaves.
///
/// If the file is unusable, this member still starts, but logs a warning that its peers are not saved.
///
/// Guarded by: the loop's thread; each entry point asserts this.
final class PeerTracker: @unchecked Sendable {
  private let loop: EventLoop
  private let log: Log
  private var file: PeersFile?
  private var peers: [String: SavedPeer] = [:]
  private var alive: Set<String> = []
  /// Whether the file listed any peers at startup, which means that a member used this data directory before.
  private var hadSavedPeers = false
  private var isDirty = false
  private var isSaving = false
  private var timer: LoopTimer?
  /// The total number of failed saves.
  private var failures = 0
  /// Whether `timer` is scheduled to retry a failed save, rather than to save a new change.
  private var isRetryScheduled = false
  private var lastWarning: Instant?

  /// Opens the peers file in the data directory `directory`. The read blocks the event loop, which is acceptable
  /// because startup cannot continue without the saved peers.
  init(directory: String, on loop: EventLoop, log: Log) {
    loop.assertCurrent()
    self.loop = loop
    self.log = log
    var file: PeersFile?
    do throws(FileError) {
      let opened = try PeersFile.open(directory: directory)
      file = opened
      let (savedPeers, badLines) = try opened.read()
      for peer in savedPeers { peers[peer.name] = peer }
      hadSavedPeers = !savedPeers.isEmpty
      if badLines > 0 {
        log.warning(
          "peers_damaged",
          [
            "lines": "\(badLines)", "folder": directory,
            "way_out": "the other lines are used; the file will be rewritten soon",
          ])
      }
    } catch {
      // A file that cannot be read must not be overwritten.
      file?.close()
      file = nil
      log.warning(
        "peers_not_remembered",
        [
          "cause": PeersFile.message(of: error, in: directory),
          "way_out": "until that is fixed, a restart finds the cluster through --join or through the others",
        ])
    }
    self.file = file
  }

  /// The addresses to rejoin through, in the order of `peersToSave`.
  var addresses: [SocketAddress] {
    loop.assertCurrent()
    return peersToSave.prefix(GossipLimits.maxRejoinPeers).map(\.address)
  }

  func address(of name: String) -> SocketAddress? { peers[name]?.address }

  /// Returns whether the file listed peers at startup and no tracked peer is named `name`.
  ///
  /// The caller passes this member's own name after finding it taken. A member never saves itself as a peer, so true
  /// suggests that the name is held by the previous process that used this data directory.
  func remembersCluster(without name: String) -> Bool {
    loop.assertCurrent()
    return hadSavedPeers && peers[name] == nil
  }

  func record(_ change: MemberChange, _ member: ClusterMember) {
    loop.assertCurrent()
    guard file != nil, PeersFile.canStore(member.name) else { return }
    switch change {
    case .joined, .updated, .refuted:
      let isNewAddress = peers[member.name]?.address != member.gossip
      alive.insert(member.name)
      peers[member.name] = SavedPeer(name: member.name, address: member.gossip, lastAlive: now)
      evictExcessPeers()
      guard isNewAddress else { return }
    case .died:
      alive.remove(member.name)
      peers[member.name]?.lastAlive = now
    case .left:
      // The member left for good, and another program may soon have its address.
      alive.remove(member.name)
      peers[member.name] = nil
    case .suspected, .forgotten: return
    }
    isDirty = true
    scheduleSave(after: GossipLimits.peersSaveDelay)
  }

  /// Writes the peers to disk and waits for the result. Returns at once if nothing has changed or a save is running. A
  /// failed write is retried later.
  func save() async {
    loop.assertCurrent()
    cancelTimer()
    guard isDirty, !isSaving, let file else { return }
    isDirty = false
    isSaving = true
    let list = peersToSave
    let failure: String?
    do throws(LoopError) {
      failure = try await BlockingCall.run("peers", on: loop) {
        do throws(FileError) { try file.write(list) } catch { return error.text }
        return nil
      }
    } catch {
      failure = "\(error)"
    }
    isSaving = false
    if let failure {
      isDirty = true
      isRetryScheduled = true
      failures += 1
      warn(failure)
    }
    if isDirty { scheduleSave(after: failure == nil ? GossipLimits.peersSaveDelay : GossipLimits.warningInterval) }
  }

  /// Waits until all changes are saved, a write fails, or `GossipLimits.peersFlushTimeout` passes. A bad disk therefore
  /// cannot keep this member from leaving the cluster.
  func flush() async {
    loop.assertCurrent()
    let deadline = loop.now + GossipLimits.peersFlushTimeout
    let failuresBefore = failures
    while isDirty || isSaving, file != nil, failures == failuresBefore, loop.now < deadline {
      if !isSaving { loop.spawn { [self] in await save() } }
      do { try await loop.sleep(for: .milliseconds(5)) } catch { return }
    }
  }

  func close() {
    loop.assertCurrent()
    cancelTimer()
    file?.close()
    // Drop the file so that it is not closed twice, since its descriptor number may be reused.
    file = nil
  }

  /// The current Unix time in seconds.
  private var now: Int64 { WallClock.now.milliseconds / 1000 }

  /// The peers to save: live ones first, then the most recently alive, up to `GossipLimits.maxSavedPeers`.
  private var peersToSave: [SavedPeer] {
    let sorted = peers.values.sorted {
      let left = alive.contains($0.name)
      let right = alive.contains($1.name)
      return left != right ? left : ($0.lastAlive, $1.name) > ($1.lastAlive, $0.name)
    }
    return Array(sorted.prefix(GossipLimits.maxSavedPeers))
  }

  /// Limits `peers` to `GossipLimits.maxTrackedPeers`. Over the limit, it evicts all peers that are not alive, then
  /// arbitrary ones if necessary. The limit is above the number saved, so that live peers can replace saved ones
  /// that die.
  private func evictExcessPeers() {
    guard peers.count > GossipLimits.maxTrackedPeers else { return }
    for peer in peers.values.filter({ !alive.contains($0.name) }) { peers[peer.name] = nil }
    while peers.count > GossipLimits.maxTrackedPeers, let name = peers.keys.first {
      peers[name] = nil
      alive.remove(name)
    }
  }

  /// Schedules a save unless one is already scheduled or running. As an exception, a scheduled retry of a failed save
  /// is replaced, so that a new change does not wait for the retry's much longer delay.
  private func scheduleSave(after delay: Duration) {
    if isRetryScheduled, delay < GossipLimits.warningInterval { cancelTimer() }
    guard timer == nil, !isSaving, file != nil else { return }
    timer = loop.schedule(after: delay) { [weak self] in
      guard let self else { return }
      timer = nil
      loop.spawn { [self] in await save() }
    }
  }

  private func cancelTimer() {
    timer?.cancel()
    timer = nil
    isRetryScheduled = false
  }

  private func warn(_ cause: String) {
    if let lastWarning, loop.now - lastWarning < GossipLimits.warningInterval { return }
    lastWarning = loop.now
    log.warning("peers_not_saved", ["cause": cause, "way_out": "free disk space; the write is retried every minute"])
  }
}
