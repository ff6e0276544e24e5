import Loop
import Synchronization

/// Renews the stamp of a journal that is in use, so that it differs from the stamp of any copy that lacks a change.
/// Such a copy is then recognized even if it is written back over the existing files. Every call blocks.
final class StampKeeper: Sendable {
  /// What has happened since the stamp was renewed.
  private struct State {
    var wasRead = false
    var hasJournalChanged = false
  }

  private let stamp: JournalStamp
  /// Nil if the kernel has refused it. The stamp may then have been read at any time.
  private let watch: ReadWatch?
  private let state = Mutex(State())

  init(_ stamp: JournalStamp, log: Log) {
    self.stamp = stamp
    do { watch = try ReadWatch(JournalStamp.name, in: stamp.directory) } catch {
      watch = nil
      log.warning(
        "stamp_unwatched",
        [
          "cause": error.text, "effect": "each commit also replaces the file stamp, which is slower",
          "way_out": "raise the sysctls fs.inotify.max_user_instances and max_user_watches, and restart",
        ])
    }
  }

  /// Call this before each change of the journal.
  func willChange() {
    state.withLock { state in
      renewIfRead(&state)
      state.hasJournalChanged = true
    }
  }

  /// Call this periodically, for a slow copy that has read the stamp only after the last change. An idle journal is
  /// left alone, because `tar` fails if a directory changes while it is archived.
  func check() { state.withLock { if $0.hasJournalChanged { renewIfRead(&$0) } } }

  /// Renews the stamp in any case, for readers on other hosts, which the watch cannot see. Commits do not wait for it.
  func renew() {
    state.withLock { $0.hasJournalChanged = false }
    stamp.renew()
  }

  private func renewIfRead(_ state: inout State) {
    if watch?.poll() ?? true { state.wasRead = true }
    if state.wasRead, stamp.renew() { state = State() }
  }
}
