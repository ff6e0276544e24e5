import Clockwork
import Glibc
import HTTP
import Loop

/// The last known address of another member.
struct SavedPeer: Hashable, Sendable {
  var name: String
  var address: SocketAddress
  /// When the member was last known to be alive, in seconds since 1970.
  var lastAlive: Int64
}

/// The file `peers` in a member's data directory, which lets a restarted member find its cluster without `--join`.
///
/// Each line is one peer, such as `10.0.0.7:7946 1767225600 n1`: its gossip address, when it was last known to be
/// alive, and its name, which may contain spaces. The file is replaced atomically, so a crash leaves the old or the new
/// version. `open`, `read` and `write` block on file I/O.
struct PeersFile: Sendable {
  private let directory: String
  /// The lock on the directory, held until `close`. Without the lock, two members that share a directory would
  /// overwrite each other's peers, and could join unrelated clusters.
  private let lock: File.DetachedLock

  private var path: String { "\(directory)/peers" }

  /// Creates the directory if necessary, and locks it.
  ///
  /// - Throws: `EWOULDBLOCK` if another process holds the lock.
  static func open(directory: String) throws(FileError) -> PeersFile {
    try Directory.createWithParents(directory)
    return PeersFile(
      directory: directory, lock: try File("\(directory)/peers.lock", [.readWrite, .create]).lockUntilReleased())
  }

  /// Returns the log message for an error from `open` or `read`.
  static func message(of error: FileError, in directory: String) -> String {
    error.code == EWOULDBLOCK
      ? "another process uses the directory \(directory); give each its own with --data" : error.text
  }

  func close() { lock.release() }

  /// Returns up to `GossipLimits.maxSavedPeers` saved peers, and the number of invalid lines. A missing file counts as
  /// empty.
  func read() throws(FileError) -> (peers: [SavedPeer], badLines: Int) {
    Self.parse(try File.contentsIfExists(at: path, limit: GossipLimits.maxPeersFileBytes)?[...] ?? [])
  }

  /// Replaces the file. A power failure may bring back the previous version, which loses only the latest changes.
  func write(_ peers: [SavedPeer]) throws(FileError) { try AtomicFile.write(Self.text(of: peers), to: path) }

  // MARK: File format

  static func text(of peers: [SavedPeer]) -> [UInt8] {
    let head = "# whom this member knew: address, last alive (seconds since 1970), name\n"
    return Array((head + peers.map { "\($0.address) \($0.lastAlive) \($0.name)\n" }.joined()).utf8)
  }

  static func parse(_ bytes: ArraySlice<UInt8>) -> (peers: [SavedPeer], badLines: Int) {
    var peers = [SavedPeer]()
    var badLines = 0
    for line in bytes.split(separator: UInt8(ascii: "\n")) where line.first != UInt8(ascii: "#") {
      guard let peer = String(validating: line, as: UTF8.self).flatMap(peer) else {
        badLines += 1
        continue
      }
      if peers.count < GossipLimits.maxSavedPeers { peers.append(peer) }
    }
    return (peers, badLines)
  }

  private static func peer(_ line: String) -> SavedPeer? {
    let parts = line.split(separator: " ", maxSplits: 2, omittingEmptySubsequences: false)
    guard parts.count == 3, let authority = Authority(String(parts[0])), authority.port > 0,
      let address = SocketAddress(ip: authority.host, port: authority.port), let lastAlive = Int64(parts[1]),
      lastAlive >= 0, Self.canStore(String(parts[2]))
    else { return nil }
    return SavedPeer(name: String(parts[2]), address: address, lastAlive: lastAlive)
  }

  /// Returns whether the name can be stored on one line: it has 1 to 255 bytes and no ASCII control characters. The
  /// check is needed because other programs built on memberlist can join with any name. A peer whose name fails it is
  /// not saved.
  static func canStore(_ name: String) -> Bool {
    !name.isEmpty && name.utf8.count <= 255 && name.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7f }
  }
}
