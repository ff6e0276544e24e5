package import HTTP

/// Fields of a node's answers about shards.
package enum ShardAnswerField {
  /// The results that follow stand behind so many, which is more than was asked for: the others are gone.
  package static let after = "Ignareo-After"
  /// For so many milliseconds the node knows every shard that it took, with the answer that it does not know this one.
  package static let knowledge = "Ignareo-Knows-Ms"
  /// With that response, the id of the node's `ShardHistory`, if it proves that the node never took the shard.
  package static let neverTaken = "Ignareo-Never-Taken"
  /// The latest epoch of the coordinator, with the refusal of an older one.
  package static let epoch = "Ignareo-Epoch"
  /// With that refusal, the token of the process that has the epoch.
  package static let term = "Ignareo-Term"

  /// The epoch of a refusal. Nodes of the first release say it in a sentence: "epoch 5 is older than 9."
  package static func epoch(_ headers: HTTPHeaders, detail: String?) -> Int? {
    if let told = headers[epoch].flatMap({ Int($0) }) { return told }
    return detail?.split { !$0.isASCII || !$0.isNumber }.compactMap { Int($0) }.max()
  }
}
