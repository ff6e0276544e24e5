import JSON
import Messages

/// The host and port that an `http` task turns to, as a number: connections to one host are what its tasks wait for.
/// Two hosts under one number would share the places of one, no more.
enum HostNumber {
  /// The one of a `flow`'s first request, which it needs a connection for when it begins.
  static func ofFirst(flow args: JSONValue?) -> UInt32 {
    FirstURL.url(ofFlow: args).map { of(url: Array($0.utf8)[...]) } ?? 0
  }

  /// 0 where there is none, or where nobody can say yet.
  static func of(_ args: JSONValue?) -> UInt32 {
    // Through a proxy the connections are the proxy's.
    if let proxy = args?["proxy"]?.string {
      return of(url: Array((proxy.contains("://") ? proxy : "http://\(proxy)").utf8)[...])
    }
    guard let url = args?["url"], url.kind == .string else { return 0 }
    return of(url: url.bytes)
  }

  /// - Parameter url: as it stands in the JSON text.
  private static func of(url: ArraySlice<UInt8>) -> UInt32 {
    guard let colon = url.firstIndex(of: UInt8(ascii: ":")) else { return 0 }
    var hash: UInt32 = 0x811c_9dc5
    var place = colon + 1
    // Escaped slashes are slashes, too.
    while place < url.endIndex, url[place] == UInt8(ascii: "/") || url[place] == UInt8(ascii: "\\") { place += 1 }
    guard place > colon + 2 else { return 0 }
    while place < url.endIndex {
      let byte = url[place]
      switch byte {
      case UInt8(ascii: "/"), UInt8(ascii: "?"), UInt8(ascii: "#"), UInt8(ascii: "\""), UInt8(ascii: "\\"):
        return hash | 1
      // What stood before it was who asks.
      case UInt8(ascii: "@"): hash = 0x811c_9dc5
      case UInt8(ascii: "A")...UInt8(ascii: "Z"): hash = (hash ^ UInt32(byte | 0x20)) &* 0x0100_0193
      default: hash = (hash ^ UInt32(byte)) &* 0x0100_0193
      }
      place += 1
    }
    return hash | 1
  }
}
