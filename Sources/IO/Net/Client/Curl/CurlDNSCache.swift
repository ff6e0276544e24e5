import Loop

/// The pending updates that mirror the client's resolved addresses into libcurl's DNS cache, without which libcurl
/// would start a thread for each lookup. They are passed with the next transfer, as `CURLOPT_RESOLVE` entries.
struct CurlDNSCache {
  private var pending: [String] = []

  mutating func takeEntries(for origin: Origin) -> [String] {
    if origin.curlGeneration != origin.addresses.generation {
      origin.curlGeneration = origin.addresses.generation
      let list = origin.addresses.all.map { $0.isIPv6 ? "[\($0.ip)]" : $0.ip }.joined(separator: ",")
      pending.append("\(origin.host):\(origin.port):\(list)")
    }
    return exchange(&pending, with: [])
  }

  /// Requeues the entries of a transfer that ended before it was added to libcurl.
  mutating func restore(_ entries: [String]) { pending.insert(contentsOf: entries, at: 0) }

  mutating func evict(_ origin: Origin) {
    if origin.curlGeneration > 0 { pending.append("-\(origin.host):\(origin.port)") }
  }
}
