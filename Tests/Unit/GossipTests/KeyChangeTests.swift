import Clockwork
import Flags
import Glibc
import Loop
import Swim
import Testing

@testable import Gossip

@Suite("Keyring changes") struct KeyChangeTests {
  private let first = GossipKey.generate()
  private let second = GossipKey.generate()

  @Test("install, use and remove are idempotent; removing the primary key or using an unknown key fails")
  func ring() throws {
    var ring = try #require(Keyring(keys: [first]))
    for _ in 1...2 {
      ring = try ring.applying(.install(second))
      #expect(ring.keys == [first, second])
    }
    #expect(throws: KeyRefusal.primaryKey) { try ring.applying(.remove(first.fingerprint)) }
    for _ in 1...2 {
      ring = try ring.applying(.use(second.fingerprint))
      #expect(ring.keys == [second, first])
    }
    for _ in 1...2 {
      ring = try ring.applying(.remove(first.fingerprint))
      #expect(ring.keys == [second])
    }
    #expect(throws: KeyRefusal.primaryKey) { try ring.applying(.remove(second.fingerprint)) }
    #expect(throws: KeyRefusal.unknownKey) { try ring.applying(.use(first.fingerprint)) }
  }

  @Test("the number of keys in a keyring is limited")
  func bounded() throws {
    var ring = try #require(Keyring(keys: [first]))
    while ring.keys.count < GossipLimits.maxKeys { ring = try ring.applying(.install(.generate())) }
    #expect(throws: KeyRefusal.tooManyKeys) { try ring.applying(.install(second)) }
    #expect(throws: UsageError.self) { try Keyring.reading(file: try KeyFile(ring.keys + [second]).path) }
  }

  @Test("key requests and responses round-trip through their encoding, and other input is rejected")
  func messages() {
    let challenge: [UInt8] = [1, 2, 3]
    let orders: [KeyRequest] = [
      .list, .change(.install(first), challenge: challenge, expected: [second.fingerprint]),
      .change(.use(first.fingerprint), challenge: challenge, expected: [second.fingerprint, first.fingerprint]),
      .change(.remove(first.fingerprint), challenge: challenge, expected: []),
    ]
    for order in orders { #expect(KeyRequest(order.bytes) == order) }
    let responses: [KeyResponse] = [
      .success(keys: [first.fingerprint, second.fingerprint], challenge: challenge), .refused("why"),
      .conflict,
    ]
    for response in responses { #expect(KeyResponse(response.bytes) == response) }
    for text in [
      "", "x", "{}", #"{"ignareo":"keys"}"#, #"{"ignareo":"keys","order":"burn"}"#,
      #"{"ignareo":"keys","order":"use","fingerprint":"0","challenge":"AAAA"}"#,
      #"{"ignareo":"keys","order":"install","key":"AAAA","challenge":"AAAA"}"#,
    ] {
      #expect(KeyRequest(Array(text.utf8)) == nil, "\(text)")
      #expect(KeyResponse(Array(text.utf8)) == nil, "\(text)")
    }
  }

  @Test("a challenge is valid once, for one minute, and only for its issuer")
  func challenge() {
    var desk = KeyChallenge()
    var other = KeyChallenge()
    let now = Instant(nanoseconds: 1_000_000_000_000)
    let challenge = desk.issue(at: now)
    let foreign = other.redeem(challenge, at: now)
    let atLast = desk.redeem(challenge, at: now + .seconds(60))
    let again = desk.redeem(challenge, at: now + .seconds(60))
    let tooLate = desk.redeem(desk.issue(at: now), at: now + .seconds(61))
    #expect([foreign, atLast, again, tooLate] == [false, true, false, false])
    for bytes in [[], [1], Array(challenge.dropLast())] {
      let malformed = desk.redeem(bytes, at: now)
      #expect(!malformed)
    }
  }

  @Test("writing a key file replaces its contents, sets mode 0600, and preserves a symlink to it")
  func file() throws {
    let file = try KeyFile([first])
    #expect(chmod(file.path, 0o644) == 0)
    let link = file.path + "-link"
    #expect(symlink(file.path, link) == 0)
    defer { unlink(link) }
    #expect(try #require(Keyring(keys: [second, first])).write(to: link) == .durable)
    #expect(try Keyring.reading(file: file.path).keys == [second, first])
    var facts = stat()
    #expect(stat(file.path, &facts) == 0 && facts.st_mode & 0o777 == 0o600)
    #expect(lstat(link, &facts) == 0 && facts.st_mode & S_IFMT == S_IFLNK)
    #expect(throws: FileError.self) {
      try #require(Keyring(keys: [first])).write(to: "/nowhere/key")
    }
  }

  @Test("a fingerprint identifies its key and round-trips as text, and malformed fingerprints are rejected")
  func fingerprints() {
    #expect(first.fingerprint == first.fingerprint && first.fingerprint != second.fingerprint)
    #expect(KeyFingerprint(first.fingerprint.text) == first.fingerprint)
    for text in ["", "0123", "0123456789ABCDEF", "0123456789abcdeg", "0123456789abcdef0"] {
      #expect(KeyFingerprint(text) == nil)
    }
  }
}
