import Loop

/// A queue of updates that copy the HTTP client's own DNS results, which it keeps per `Origin` (a host and port), into
/// libcurl's DNS cache. Without these updates, libcurl would resolve each name itself, starting a thread for each
/// lookup. The updates are passed to libcurl with the next transfer, as `CURLOPT_RESOLVE` entries.
struct CurlDNSCache {
  private var pending: [String] = []

  /// Removes and returns all pending entries. First adds an entry for `origin`, if its addresses have changed since
  /// libcurl last got them. `origin.addresses.generation` counts the changes, and `origin.curlGeneration` is the count
  /// that libcurl last got.
  mutating func takeEntries(for origin: Origin) -> [String] {
    if origin.curlGeneration != origin.addresses.generation {
      origin.curlGeneration = origin.addresses.generation
      let list = origin.addresses.all.map { $0.isIPv6 ? "[\($0.ip)]" : $0.ip }.joined(separator: ",")
      pending.append("\(origin.host):\(origin.port):\(list)")
    }
    return exchange(&pending, with: [])
  }

  /// Puts back entries that `takeEntries` returned for a transfer, if that transfer ended before it was added to
  /// libcurl.
  mutating func restore(_ entries: [String]) { pending.insert(contentsOf: entries, at: 0) }

  /// Queues an entry that removes the origin from libcurl's cache, unless the origin was never added. In
  /// `CURLOPT_RESOLVE`, a leading "-" means removal.
  mutating func evict(_ origin: Origin) {
    if origin.curlGeneration > 0 { pending.append("-\(origin.host):\(origin.port)") }
  }
}
