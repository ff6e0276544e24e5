/// The names of the headers in a node's responses to `/shards` requests.
///
/// A shard is a group of tasks that a coordinator sends to one node in one request. The epoch is the coordinator's
/// generation number, which nodes use to fence off a coordinator process that has been replaced.
package enum ShardResponseHeader {
  /// The number of the shard's results that precede the first one in this response. The request's `after` parameter
  /// says how many results to skip. This header is sent only if the node skips more, because it has already discarded
  /// them.
  package static let after = "Ignareo-After"
  /// Sent with a 404 for an unknown shard: a number of milliseconds. The node remembers every shard that it accepted
  /// during that many milliseconds before the response. If the coordinator sent the unknown shard within that window,
  /// the shard never started.
  package static let historyWindow = "Ignareo-Knows-Ms"
  /// Sent with a 404 for an unknown shard: the ID of the node's `ShardHistory`, if that history proves that the node
  /// never accepted the shard.
  package static let neverAccepted = "Ignareo-Never-Taken"
  /// Sent when a request is rejected for a stale epoch: the latest epoch that the node has seen from that coordinator.
  package static let epoch = "Ignareo-Epoch"
  /// Sent along with `epoch`: the token (a per-process ID) of the coordinator process that holds that epoch.
  package static let term = "Ignareo-Term"
}
