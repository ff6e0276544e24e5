internal import Flags
internal import IgnareoClient
internal import JSON

/// A client of a cluster, which submits batches and reads their results.
///
/// ```swift
/// let cluster = try Cluster("host-1:55555", secure: "cluster")
/// let batch = try await cluster.submit(length, pages, attempts: 3)
/// for try await result in batch.results { print(result.index, try result.value) }
/// ```
///
/// A `Cluster` works from any Swift task, also inside a node. Create one and share it: it keeps its connections open
/// until it, and the batches and queues that came from it, are released. Calls fail over between a coordinator and its
/// standbys. They throw `ClusterError`, or `CancellationError` if the calling task is cancelled.
public struct Cluster: Sendable, CustomStringConvertible {
  let connection: ClusterConnection

  /// Creates a client, without making a request.
  ///
  /// - Parameters:
  ///   - address: The coordinator's `HOST:PORT` or URL, or those of it and its standbys, separated by commas. Defaults
  ///     to `IGNAREO_COORDINATOR`, or else to `127.0.0.1:55555`.
  ///   - token: An API token. Defaults to `IGNAREO_TOKEN`.
  ///   - ca: The path of the CA bundle for the coordinator's certificate. Defaults to `IGNAREO_CA`.
  ///   - secure: The path of a secured cluster's directory, which has both. Defaults to `IGNAREO_SECURE`.
  ///   - timeout: How long a call waits for a coordinator that has gone away.
  /// - Throws: `ClusterError` if an address is invalid, or if the CA bundle cannot be read.
  public init(
    _ address: String? = nil, token: String? = nil, ca: String? = nil, secure: String? = nil,
    timeout: Duration = .seconds(60)
  ) throws {
    let list = Self.setting(address, or: "IGNAREO_COORDINATOR") ?? CoordinatorURL.defaultAddress
    try self.init(list.split(separator: ",").map(String.init), token: token, ca: ca, secure: secure, timeout: timeout)
  }

  /// Creates a client of a coordinator and its standbys. The other parameters are those of the first initializer.
  public init(
    _ addresses: [String], token: String? = nil, ca: String? = nil, secure: String? = nil,
    timeout: Duration = .seconds(60)
  ) throws {
    let credentials: ClientCredentials
    do {
      credentials = try ClientCredentials(
        // A token that was read from its file ends in a line break.
        token: Self.setting(token?.filter { !$0.isWhitespace }, or: "IGNAREO_TOKEN"),
        caFile: Self.setting(ca, or: "IGNAREO_CA"), directory: Self.setting(secure, or: "IGNAREO_SECURE"))
    } catch { throw ClusterError(.invalidInput, "the CA bundle \(error.causes.joined())") }
    let urls: [CoordinatorURL]
    do { urls = try CoordinatorURL.list(addresses, credentials) } catch {
      throw ClusterError(.invalidInput, "the coordinator's address \(error.causes.joined())")
    }
    connection = try ClusterConnection(CoordinatorGroup(urls), credentials, timeout: timeout)
  }

  /// Returns `value`, or else that of an environment variable. An empty string counts as absent.
  private static func setting(_ value: String?, or variable: String) -> String? {
    [value, FlagScanner.environment(variable)].lazy.compactMap(\.self).first { !$0.isEmpty }
  }

  /// The coordinators' URLs, without any password.
  public var description: String { connection.group.text }

  /// Lists the nodes, including those that have died or left within the last hour.
  public func nodes() async throws -> [NodeStatus] {
    try await connection.run { client in
      try await client.poll("/nodes?role=node") { $0["nodes"]?.elements?.compactMap(NodeStatus.init) }
    }
  }
}
