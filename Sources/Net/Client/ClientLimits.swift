import HTTP

/// Every bound of the client in one place.
package enum ClientLimits {
  /// The largest body that `fetch` collects when its request sets no limit.
  package static let collectedBytes = 64 << 20
  /// A body counts against the budget of all in pieces of so many bytes, and who waits there looks so often for room.
  static let countedPiece = 64 << 10
  static let roomLook: Duration = .milliseconds(20)
  /// A longer `Retry-After` is the coordinator's to keep: a node works no longer than this without one.
  static let longestPause: Duration = .seconds(60)
  static let pausedKeys = 10_000
  /// Where no descriptor is to be had, a dial is tried again so often until its time is over.
  static let descriptorWait: Duration = .milliseconds(50)
  /// Reserved for a body at its announcement; more only as it comes.
  static let reservedBytes = 256 << 10
  /// A status line and its headers, interim answers included.
  static let headBytes = 256 << 10
  /// Bodies up to here are handed to libcurl, which sends them in one piece with the head; larger ones are asked for.
  static let copiedBodyBytes = 64 << 10
  /// Queued bytes above which an upload calls itself congested, and below which it asks for more.
  static let uploadCongestedBytes = 256 << 10
  static let uploadDrainedBytes = 64 << 10
  /// Of a body that nobody wants, as much is read for the sake of its connection.
  static let passedBytes = 64 << 10
  /// What is sent of an upload at a time.
  static let uploadPiece = 64 << 10
  /// Easy handles kept for the next requests; each holds a few kilobytes.
  static let pooledHandles = 1024
  /// How long a name's addresses are taken for granted, and how long they still serve while new ones are looked up.
  static let addressesFresh: Duration = .seconds(60)
  static let addressesUsable: Duration = .seconds(600)
  static let resolveTimeout: Duration = .seconds(10)
  /// How long the loop's own engine keeps a connection that nobody uses.
  static let idleConnection: Duration = .seconds(90)
  /// How many of them it closes in one turn.
  static let closedAtOnce = 256
  /// How often a server may call the question too old to which it got an answer.
  static let passwordsTold = 3
  /// How long a host that packed an answer as only libcurl unpacks it is asked through libcurl.
  static let packsOtherwise: Duration = .seconds(60)
  /// For the loop's own engine, whose parser is stricter than libcurl: what exceeds it is handed to libcurl.
  static let message: HTTPLimits = {
    var limits = HTTPLimits()
    limits.headerBlockBytes = headBytes
    limits.headerFields = 1024
    return limits
  }()
  /// How long a file of certificate authorities is taken for unchanged.
  static let authoritiesFresh: Duration = .seconds(60)
  /// Kept for later requests that want the same of TLS: each has its own authorities and certificate.
  static let tlsContexts = 64
  /// Tickets of one server's, to go on with its sessions.
  static let tickets = 16
  /// Between two looks at the transfers' deadlines at least: so late may a timeout be.
  static let deadlineGrain: Duration = .milliseconds(2)
  /// Origins known before those without work are forgotten.
  static let origins = 4096
}
