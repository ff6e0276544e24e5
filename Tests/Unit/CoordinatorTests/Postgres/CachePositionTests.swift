import Testing

@testable import Coordinator

@Suite struct CachePositionTests {
  /// Coordinator a made commits 1 to 10, and c made the later ones. Coordinator b won an election but committed
  /// nothing.
  static func head(seq: Int, identity: String = "journal", from first: Int = 0) -> JournalHead {
    let elections = [("a", 1), ("b", 11), ("c", 11)].map { JournalHead.Election(token: $0, firstSeq: $1) }
    return JournalHead(
      id: 1, identity: identity, token: "c", seq: seq, isLeased: true, address: nil, uptime: 0, keyID: nil,
      elections: Array(elections[first...]))
  }

  static func position(_ seq: Int, part: Int? = nil, by author: String) -> CachePosition {
    var position = CachePosition(startingAt: head(seq: 0))
    position.advance(to: seq, part: part, by: author)
    return position
  }

  @Test("a cache whose commits are all in the database's history stays usable")
  func continues() {
    #expect(Self.position(20, by: "c").status(at: Self.head(seq: 20)) == .current)
    #expect(Self.position(20, part: 3, by: "c").status(at: Self.head(seq: 20)) == .behind)
    #expect(Self.position(10, by: "a").status(at: Self.head(seq: 20)) == .behind)
  }

  @Test("a cache with commits that the database never got has diverged, even after the database has passed it")
  func diverges() {
    #expect(Self.position(21, by: "c").status(at: Self.head(seq: 20)) == .diverged)
    #expect(Self.position(12, by: "a").status(at: Self.head(seq: 20)) == .diverged)
    #expect(Self.position(5, by: "a").status(at: Self.head(seq: 20, identity: "other")) == .diverged)
  }

  @Test("a cache that may have missed deletions is outdated, but a cache that is being rebuilt is not")
  func outdated() {
    let far = Self.head(seq: 2 * DatabaseLimits.dropRetentionCommits)
    #expect(Self.position(20, by: "c").status(at: far) == .outdated)
    #expect(Self.position(5, by: "a").status(at: Self.head(seq: 20, from: 1)) == .outdated)
    var rebuilt = CachePosition(startingAt: far)
    rebuilt.advance(to: 20, by: "c")
    #expect(rebuilt.status(at: far) == .behind)
  }

  @Test("a position round-trips through its text form, and truncated text is rejected")
  func text() {
    for position in [Self.position(7, part: 2, by: "a"), CachePosition(startingAt: Self.head(seq: 9))] {
      #expect(CachePosition(position.text) == position)
      #expect(CachePosition(String(position.text.prefix(11))) == nil)
    }
  }
}
