import Loop
import Swim

/// The eviction policy for incoming gossip streams, applied when there are too many or they buffer too many bytes. A
/// stream is a TCP connection on which another cluster member sends one request and reads the response.
///
/// A stream normally lasts milliseconds, so among equal candidates the oldest is presumed stalled and is evicted first.
enum StreamEviction {
  /// Returns the stream to evict when there are too many streams. Streams that have received no data are evicted first,
  /// since merely connecting costs an attacker nothing. If there are none, the victim is the oldest stream of the host
  /// with the most streams, since a legitimate member has only one or two.
  static func victimForStreamLimit<Stream: EvictableStream>(among streams: some Collection<Stream>) -> Stream? {
    let silent = streams.filter { $0.receivedBytes == 0 }
    guard silent.isEmpty else { return oldest(silent) }
    let byHost = Dictionary(grouping: streams) { $0.host }
    let maxCount = byHost.values.map(\.count).max() ?? 0
    return oldest(byHost.values.filter { $0.count == maxCount }.joined())
  }

  /// Returns the stream to evict when too many bytes are buffered.
  ///
  /// If unsent responses make up most of the bytes, the victim is the oldest stream with an unsent response. Size is
  /// ignored here: the newest stream tends to have the most left to send, even if its peer is reading normally.
  ///
  /// If incomplete requests make up at least half of the bytes, the victim is the stream with the largest incomplete
  /// request.
  static func victimForBufferLimit<Stream: EvictableStream>(among streams: some Collection<Stream>) -> Stream? {
    let responding = streams.filter { $0.hasResponded && $0.bufferedBytes > 0 }
    let receiving = streams.filter { !$0.hasResponded }
    func totalBuffered(_ part: [Stream]) -> Int { part.reduce(0) { $0 + $1.bufferedBytes } }
    if totalBuffered(responding) > totalBuffered(receiving) { return oldest(responding) }
    return receiving.max { ($0.bufferedBytes, $1.number) < ($1.bufferedBytes, $0.number) }
  }

  private static func oldest<Stream: EvictableStream>(_ streams: some Sequence<Stream>) -> Stream? {
    streams.min { $0.number < $1.number }
  }
}

/// The properties of a stream that `StreamEviction` considers.
protocol EvictableStream {
  /// A sequence number that increases in the order in which streams were accepted.
  var number: UInt64 { get }
  /// The peer's IP address.
  var host: [UInt8] { get }
  var receivedBytes: Int { get }
  var bufferedBytes: Int { get }
  var hasResponded: Bool { get }
}

extension IncomingStream: EvictableStream {
  var number: UInt64 { exchange.number }
  var host: [UInt8] { connection.peer.ipBytes }
}
