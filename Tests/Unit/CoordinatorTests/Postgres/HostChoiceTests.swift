import Postgres
import Testing

@testable import Coordinator

/// Tests the choice among PostgreSQL hosts. A history is a string with one character per commit, which names the
/// commit's author. The host `old` was replaced by the promotion of `new`.
@Suite struct HostChoiceTests {
  private let old: PostgresURL.Host
  private let new: PostgresURL.Host

  init() throws {
    let hosts = try PostgresURL("postgres://u@old,new", environment: [:]).hosts
    old = hosts[0]
    new = hosts[1]
  }

  private func report(_ host: PostgresURL.Host, _ history: String, isLeased: Bool = false) -> HostReport {
    let head = JournalHead(
      id: 1, identity: "j", token: nil, seq: history.count, isLeased: isLeased, address: nil, uptime: 0, keyID: nil,
      elections: history.enumerated().map { JournalHead.Election(token: String($1), firstSeq: $0 + 1) })
    return HostReport(host: host, head: head, startTime: host.name, timeline: Timeline(host == old ? "s 1" : "s 2"))
  }

  /// Returns the chosen host, or nil if the choice is refused. Also checks that the order of the hosts does not matter.
  private func choose(
    _ reports: HostReport..., current: PostgresURL.Host? = nil, cache: String = "", timeline: String = ""
  ) -> PostgresURL.Host? {
    var position = CachePosition(startingAt: report(old, "").head)
    position.advance(to: cache.count, by: cache.last.map(String.init))
    let hosts = [reports, reports.reversed()].map {
      try? HostChoice(among: $0, current: current)?.decide(cache: position, timeline: Timeline(timeline)).host
    }
    #expect(hosts[0] == hosts[1])
    return hosts[0]
  }

  @Test("the history that contains the other wins, and a tie goes to the leased host, or else to the promoted one")
  func containment() {
    #expect(choose(report(old, "aa"), report(new, "aab"), current: old) == new)
    #expect(choose(report(old, "aaa"), report(new, "aa")) == old)
    #expect(choose(report(old, "aa"), report(new, "aa"), current: old) == new)
    #expect(choose(report(old, "aa", isLeased: true), report(new, "aa")) == old)
    #expect(choose(report(old, "aa", isLeased: true), report(new, "aat"), current: old, cache: "aa") == old)
  }

  @Test("with diverged histories, a coordinator stays on its host or follows the lease, and never guesses")
  func divergence() {
    #expect(choose(report(old, "aaa", isLeased: true), report(new, "ab"), cache: "ab") == new)
    #expect(choose(report(old, "aaa"), report(new, "ab", isLeased: true)) == new)
    #expect(choose(report(old, "aaa"), report(new, "ab"), current: new) == new)
    #expect(choose(report(old, "aaa"), report(new, "ab")) == nil)
    #expect(choose(report(old, "aaa"), report(new, "ab", isLeased: true), cache: "aaa") == nil)
    #expect(choose(report(old, "aaa"), report(new, "ab"), cache: "aaa") == nil)
    #expect(choose(report(old, "aaa"), report(new, "ab"), current: old, cache: "aaa") == old)
  }

  @Test("missing commits are accepted from a promoted replica or another server, but not from a former primary")
  func onlyHost() {
    #expect(choose(report(new, "a"), current: old, cache: "aa", timeline: "s 1") == new)
    #expect(choose(report(old, "a"), current: new, cache: "aa", timeline: "s 2") == nil)
    #expect(choose(report(old, "a"), current: new, cache: "aa", timeline: "other 2") == old)
  }

  @Test("no choice abandons a cached commit that a host has")
  func cachedCommits() {
    let histories = ["a", "aa", "ab", "aac", "abb"]
    let states = histories.flatMap { [($0, false), ($0, true)] }
    for (first, second) in states.flatMap({ first in states.map { (first, $0) } }) {
      for cache in histories where first.0.hasPrefix(cache) || second.0.hasPrefix(cache) {
        for current in [old, new, nil] {
          let reports = (report(old, first.0, isLeased: first.1), report(new, second.0, isLeased: second.1))
          guard let host = choose(reports.0, reports.1, current: current, cache: cache) else { continue }
          #expect((host == old ? first : second).0.hasPrefix(cache))
        }
      }
    }
  }

  @Test("another writable server is a conflict, and a second address of the same one is not")
  func conflicts() {
    func conflicts(_ other: HostReport) -> [PostgresURL.Host: HostChoice.Conflict]? {
      HostChoice(among: [other, report(new, "ab")], current: new)?.conflicts(with: new)
    }
    var alias = report(old, "abb")
    alias.startTime = new.name
    #expect([report(old, "a"), report(old, "aa"), alias].map(conflicts) == [[old: .behind], [old: .diverged], [:]])
  }
}
