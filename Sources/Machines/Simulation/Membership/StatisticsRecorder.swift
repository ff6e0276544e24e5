import Clockwork
import Swim

/// Collects the statistics of a membership simulation: traffic, false positives, and how fast crashes and metadata
/// changes become known. Members are identified by number, and `life` distinguishes a member's processes across
/// restarts.
struct StatisticsRecorder {
  private struct Sent {
    var datagrams = 0
    var bytes = 0
    var streamBytes = 0
  }

  /// A crash or metadata change, and how long each other member took to notice it.
  private struct TrackedChange {
    let node: Int
    /// The life that crashed. Unused (0) for a metadata change.
    let life: Int
    /// The new metadata. Unused (empty) for a crash.
    let meta: [UInt8]
    let began: Instant
    var noticed: [Duration] = []
  }

  private var measurementStart = Instant.zero
  /// Each member's traffic since `begin`. In contrast, `datagrams` and `bytes` cover the entire run.
  private var sent: [Sent]
  private(set) var datagrams = 0
  private(set) var bytes = 0
  var suspicions = 0
  private var deaths = MembershipStatistics.Deaths()
  private var crashes: [TrackedChange] = []
  private var metaChanges: [TrackedChange] = []

  init(members: Int) { sent = Array(repeating: Sent(), count: members) }

  /// Restarts the measurement of rates, excluding all earlier traffic.
  mutating func begin(at now: Instant) {
    measurementStart = now
    sent = Array(repeating: Sent(), count: sent.count)
  }

  mutating func sent(_ byteCount: Int, by number: Int) {
    datagrams += 1
    bytes += byteCount
    sent[number].datagrams += 1
    sent[number].bytes += byteCount
  }

  mutating func streamed(_ byteCount: Int, by number: Int) { sent[number].streamBytes += byteCount }

  mutating func crashed(_ number: Int, _ life: Int, at now: Instant) {
    crashes.append(TrackedChange(node: number, life: life, meta: [], began: now))
  }

  mutating func changed(_ number: Int, _ meta: [UInt8], at now: Instant) {
    metaChanges.append(TrackedChange(node: number, life: 0, meta: meta, began: now))
  }

  /// Records that an observer has learned the new metadata of member `number`.
  mutating func metaObserved(of number: Int, _ meta: [UInt8], at now: Instant) {
    for index in metaChanges.indices where metaChanges[index].node == number && metaChanges[index].meta == meta {
      metaChanges[index].noticed.append(now - metaChanges[index].began)
    }
  }

  /// Records that `observer` has declared `subject` dead. "Afflicted" means affected by an injected fault.
  mutating func died(_ subject: VirtualNode, seenBy observer: VirtualNode, at now: Instant) {
    if !subject.isUp {
      for index in crashes.indices where crashes[index].node == subject.number && crashes[index].life == subject.life {
        crashes[index].noticed.append(now - crashes[index].began)
      }
    } else if subject.isAfflicted {
      deaths.ofAfflicted += 1
    } else if observer.isAfflicted {
      deaths.ofHealthyAtAfflicted += 1
    } else {
      deaths.ofHealthyAtHealthy += 1
    }
  }

  func statistics(at now: Instant, _ nodes: [VirtualNode], crashChecks: Int) -> MembershipStatistics {
    let seconds = (now - measurementStart).inSeconds
    // The lower bound prevents a division by zero.
    let memberSeconds = max(seconds * Double(nodes.count { $0.isUp }), 1e-9)
    func rate(_ part: (Sent) -> Int) -> Double { Double(sent.reduce(0) { $0 + part($1) }) / memberSeconds }
    let busiest = Double(sent.map(\.datagrams).max() ?? 0) / max(seconds, 1e-9)
    let load = MembershipStatistics.Load(
      seconds: seconds, datagrams: rate(\.datagrams), busiestDatagrams: busiest, datagramBytes: rate(\.bytes),
      streamBytes: rate(\.streamBytes))
    return MembershipStatistics(
      datagrams: datagrams, bytes: bytes, suspicions: suspicions, crashChecks: crashChecks, deaths: deaths,
      load: load,
      detections: crashes.compactMap { MembershipStatistics.DetectionTimes($0.noticed) },
      metaUpdates: metaChanges.compactMap { MembershipStatistics.DetectionTimes($0.noticed) })
  }
}
