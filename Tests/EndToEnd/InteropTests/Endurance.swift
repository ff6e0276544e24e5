import Foundation
import Loop

/// A one-minute soak test of two clusters, one unencrypted and one encrypted. Each has an Ignareo process ("ours") and
/// two nodes of HashiCorp's memberlist library ("theirs"), and no member may be declared dead.
///
/// The clusters run in the background during the other interoperability tests, so the minute adds little to the suite's
/// duration.
final class Endurance: Sendable {
  static let shared = Endurance()

  private static let length = Duration.seconds(60)
  private let running = Lock<[Task<String?, any Error>]>([])

  /// Starts the clusters. Later calls do nothing.
  func begin() {
    running.withLock { running in
      guard running.isEmpty else { return }
      running = [nil, MemberlistTests.keys[1]].map { key in Task { try await Self.runCluster(key) } }
    }
  }

  /// Waits for the soak test to end, and returns a message for each cluster that failed.
  func failures() async throws -> [String] {
    var failures: [String] = []
    for task in running.withLock({ $0 }) {
      if let failure = try await task.value { failures.append(failure) }
    }
    return failures
  }

  /// Runs one cluster with the given gossip key. Returns a failure message, or nil on success.
  private static func runCluster(_ key: [UInt8]?) async throws -> String? {
    try await Scene.outcome { scene in
      let first = try await scene.theirs("t1", key: key)
      let second = try await scene.theirs("t2", join: first.gossip, key: key)
      let ours = try await scene.process("ours", join: second.gossip, key: key)
      for peer in [first, second] { try await peer.waitForMembers("ours", "t1", "t2") }
      try await Task.sleep(for: length)
      for peer in [first, second] {
        try await peer.waitForMembers("ours", "t1", "t2")
        guard peer.gone.isEmpty else { throw UnmetExpectation("\(peer.name) thought that \(peer.gone) were gone") }
      }
      let states = try await ours.states()
      guard states == ["ours": "alive", "t1": "alive", "t2": "alive"] else {
        throw UnmetExpectation("ours lists \(states)")
      }
      guard !ours.errors.contains("member_died") else { throw UnmetExpectation("ours thought that somebody had died") }
    }
  }
}
