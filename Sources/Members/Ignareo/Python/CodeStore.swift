internal import Clockwork
internal import Digests
internal import Loop
internal import Messages
internal import Net
internal import Synchronization

/// A cache of the Python code that coordinators have uploaded, stored as files in a private directory and keyed by
/// SHA-256 hash. Coordinators upload missing code again.
///
/// Guarded by: the mutex of `entries`. Files change only on the `disk` thread, in the same order as `entries`.
final class CodeStore: Sendable {
  private struct Entry {
    let byteCount: Int
    var usedAt: Instant
  }

  private static let limit = (count: 10_000, bytes: 1 << 30)
  /// How long code may stay unused before `evictUnused()` removes it.
  private static let lifetime = Duration.seconds(3600)
  /// When the cache is full, code that has been unused for this long is evicted.
  private static let minLifetime = Duration.seconds(60)

  private let directory: String
  private let disk: BackgroundThread
  private let entries = Mutex<[String: Entry]>([:])

  init() throws(LoopError) {
    disk = try BackgroundThread("code")
    do { directory = try ScratchDirectory.create() } catch { throw LoopError(errno: error.code, error.operation) }
  }

  /// Returns the path of the code's file. When the code runs, it extracts itself to this path with `.d` appended.
  func path(of hash: String) -> String { "\(directory)/\(hash)" }

  /// Marks the code as just used, which delays its eviction, and returns whether the cache has the code.
  func touch(_ hash: String) -> Bool {
    let now = MonotonicClock.now
    // The optional assignment yields nil if there is no entry for the hash.
    return entries.withLock { ($0[hash]?.usedAt = now) != nil }
  }

  /// - Parameter done: called on `loop`, with a problem if the code was not stored.
  func store(_ code: ShippedCode, on loop: EventLoop, done: @escaping (Problem?) -> Void) {
    disk.run(on: loop, { [self] in write(code) }, then: done)
  }

  private func write(_ code: ShippedCode) -> Problem? {
    guard Digest.sha256(code.bytes) == code.hash else {
      return Problem(
        status: 400, code: "bad_request", title: "Wrong hash", detail: "The path is not the body's SHA-256.")
    }
    func noSpace(_ cause: String) -> Problem {
      Problem(status: 507, code: "no_space", title: "The code was not stored", detail: "\(cause).")
    }
    if !hasCapacity(for: code) { evict(unusedFor: Self.minLifetime) }
    guard hasCapacity(for: code) else { return noSpace("The node holds 1 GiB or 10,000 files of code that is in use") }
    do { try AtomicFile.write(code.bytes, to: path(of: code.hash)) } catch { return noSpace("\(error)") }
    entries.withLock { $0[code.hash] = Entry(byteCount: code.bytes.count, usedAt: MonotonicClock.now) }
    return nil
  }

  private func hasCapacity(for code: ShippedCode) -> Bool {
    entries.withLock {
      $0.count < Self.limit.count && $0.values.reduce(code.bytes.count) { $0 + $1.byteCount } <= Self.limit.bytes
    }
  }

  func evictUnused() { disk.run { [self] in evict(unusedFor: Self.lifetime) } }

  private func evict(unusedFor age: Duration) {
    let now = MonotonicClock.now
    let evicted = entries.withLock { entries in
      let hashes = entries.filter { now - $0.value.usedAt > age }.map(\.key)
      for hash in hashes { entries[hash] = nil }
      return hashes
    }
    for path in evicted.map(path).flatMap({ [$0, $0 + ".d"] }) { Directory.removeTree(path) }
  }

  func close(on loop: EventLoop) async {
    await disk.run(on: loop) { [directory] in Directory.removeTree(directory) }
  }
}
