package import HTTP

/// The names of the headers in a node's responses to `/shards` requests.
///
/// A shard is a group of tasks that a coordinator sends to one node in one request. The epoch is the coordinator's
/// generation number, which nodes use to fence off a coordinator process that has been replaced.
package enum ShardResponseHeader {
  /// The number of the shard's results that precede the first one in this response. It is sent only if that number
  /// exceeds the request's `after` parameter, which happens when the node has already discarded the results in between.
  package static let after = "Ignareo-After"
  /// Sent with a 404 for an unknown shard: the node remembers every shard that it accepted in a recent window, whose
  /// length in milliseconds is this value. If the coordinator sent the unknown shard within that window, the shard
  /// never started.
  package static let historyWindow = "Ignareo-Knows-Ms"
  /// Sent with a 404 for an unknown shard: the ID of the node's `ShardHistory`, if that history proves that the node
  /// never accepted the shard.
  package static let neverAccepted = "Ignareo-Never-Taken"
  /// Sent when a request is rejected for a stale epoch: the latest epoch that the node has seen from that coordinator.
  package static let epoch = "Ignareo-Epoch"
  /// Sent along with `epoch`: the token (a per-process ID) of the coordinator process that holds that epoch.
  package static let term = "Ignareo-Term"

  /// Returns the latest epoch from a response that rejects a stale one. Nodes of the first release give it only in the
  /// error detail: "epoch 5 is older than 9."
  package static func epoch(_ headers: HTTPHeaders, detail: String?) -> Int? {
    if let reported = headers[epoch].flatMap({ Int($0) }) { return reported }
    return detail?.split { !$0.isASCII || !$0.isNumber }.compactMap { Int($0) }.max()
  }
}
