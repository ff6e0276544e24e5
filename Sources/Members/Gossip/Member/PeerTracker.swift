import Clockwork
import Loop

/// Keeps the `PeersFile`, which lets a restarted member rejoin its cluster, up to date. It tracks the other members,
/// prefers live ones, and saves shortly after each change.
///
/// If the file is unusable, the member still starts, and warns that it cannot find its cluster after a restart.
///
/// Guarded by: the loop's thread; each entry point asserts this.
final class PeerTracker: @unchecked Sendable {
  private let loop: EventLoop
  private let log: Log
  private var file: PeersFile?
  private var peers: [String: SavedPeer] = [:]
  private var alive: Set<String> = []
  /// Whether the file listed any peers at startup, which means that a member used the directory before.
  private var hadSavedPeers = false
  private var isDirty = false
  private var isSaving = false
  private var timer: LoopTimer?
  /// The total number of failed saves.
  private var failures = 0
  /// Whether `timer` is the retry of a failed save, rather than the short delay after a change.
  private var isRetryPending = false
  private var lastWarning: Instant?

  /// Reads the file synchronously, since startup has to wait for it anyway.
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

  /// The addresses to rejoin through, most recently alive first.
  var addresses: [SocketAddress] {
    loop.assertCurrent()
    return peersToSave.map(\.address)
  }

  /// Returns whether a member used this directory before, and none of its peers is called `name`. A live member with
  /// that name is then presumably the directory's previous process.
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

  /// Returns once the peers are on disk, or the write has failed.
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
      isRetryPending = true
      failures += 1
      warn(failure)
    }
    if isDirty { scheduleSave(after: failure == nil ? GossipLimits.peersSaveDelay : GossipLimits.warningInterval) }
  }

  /// Waits until all changes are saved. A failed write or the deadline ends the wait, so that a bad disk cannot delay
  /// leaving.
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

  /// Bounds the tracked peers. Far more are tracked than saved, so that there are live ones to choose from.
  private func evictExcessPeers() {
    guard peers.count > GossipLimits.maxTrackedPeers else { return }
    for peer in peers.values.filter({ !alive.contains($0.name) }) { peers[peer.name] = nil }
    while peers.count > GossipLimits.maxTrackedPeers, let name = peers.keys.first {
      peers[name] = nil
      alive.remove(name)
    }
  }

  /// Schedules a save unless one is scheduled or running. A save for a new change replaces the pending retry of a
  /// failed save, whose delay is much longer.
  private func scheduleSave(after delay: Duration) {
    if isRetryPending, delay < GossipLimits.warningInterval { cancelTimer() }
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
    isRetryPending = false
  }

  private func warn(_ cause: String) {
    if let lastWarning, loop.now - lastWarning < GossipLimits.warningInterval { return }
    lastWarning = loop.now
    log.warning("peers_not_saved", ["cause": cause, "way_out": "free disk space; the write is retried every minute"])
  }
}
