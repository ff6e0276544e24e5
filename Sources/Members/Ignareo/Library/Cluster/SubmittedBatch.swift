internal import IgnareoClient

/// A batch that a coordinator has accepted. It runs to its end, whether or not this program does.
public struct SubmittedBatch<Value: Sendable>: Sendable {
  /// The id that `Cluster.batch(id:)` and commands such as `ignareo why` take.
  public let id: String
  private let connection: ClusterConnection
  private let decode: ValueDecoding<Value>

  init(id: String, _ connection: ClusterConnection, decode: @escaping ValueDecoding<Value>) {
    self.id = id
    self.connection = connection
    self.decode = decode
  }

  /// The result of each task, in the order of completion. The sequence ends when the batch has ended.
  public var results: Cluster.Results<Value> { Cluster.Results(batch: id, connection: connection, decode: decode) }

  /// Fetches the batch's state and its task counts.
  public func status() async throws -> Cluster.BatchStatus {
    try await connection.run { try await $0.poll("/batches/\(id)", as: Cluster.BatchStatus.init) }
  }

  /// Cancels the tasks that are queued or running. Each still gets a result, and the earlier results stay. For a batch
  /// that has ended, this does nothing.
  public func cancel() async throws {
    try await connection.run { _ = try await $0.send($0.request("/batches/\(id)", method: "DELETE")) }
  }
}
