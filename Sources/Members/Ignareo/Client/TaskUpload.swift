internal import HTTP
internal import IgnareoClient
internal import JSON
internal import Loop
internal import Net

/// One request that submits tasks. The caller's Swift task encodes them while the client's loop sends them.
struct TaskUpload: Sendable {
  private let connection: ClusterConnection
  private let path: String
  private let key: String

  /// - Parameter path: the path, including any query string.
  init(to path: String, idempotencyKey: String?, _ connection: ClusterConnection) {
    self.connection = connection
    self.path = path
    key = idempotencyKey ?? CoordinatorClient.newIdempotencyKey(prefix: "swift")
  }

  /// - Parameters:
  ///   - task: converts an element to its task.
  ///   - receipt: reads the response, and returns nil if it is not a coordinator's.
  func send<Elements: Sequence, Receipt: Sendable>(
    _ elements: Elements, task: @escaping (Elements.Element) throws -> NewTask,
    receipt: @escaping @Sendable (JSONValue) -> Receipt?
  ) async throws -> Receipt {
    var chunks = TaskChunks(elements.makeIterator(), task: task)
    guard let first = try chunks.next() else {
      throw ClusterError(.invalidInput, "the sequence of tasks is empty; pass at least one task")
    }
    let channel = chunks.hasEnded ? nil : ChunkChannel(first: first, on: connection.loop)
    let sending = try connection.start(idempotencyKey: key) { client in
      defer { channel?.close() }
      let body = channel.map { channel in ReplayableBody { () async throws(ClientError) in try await channel.read() } }
      let upload = IdempotentUpload(request(body: channel == nil ? .bytes(first) : .none, client), key: key, client)
      let response = try await upload.send(body)
      do throws(ClientError) { return try client.read(response, as: receipt) } catch {
        // A proxy may have replaced the body of a coordinator's 2xx response.
        var error = error
        error.mayHaveArrived = true
        throw error
      }
    }
    do {
      if let channel { try await feed(channel, from: &chunks) }
    } catch {
      // The coordinator discards a request whose body has not ended.
      sending.cancel()
      _ = await sending.result
      throw error
    }
    return try await sending.join().get()
  }

  /// Writes all chunks, unless the upload ends first.
  private func feed(_ channel: ChunkChannel, from chunks: inout TaskChunks<some IteratorProtocol>) async throws {
    while true {
      let chunk = try chunks.next()
      guard try await connection.run(.short, { _ in await channel.write(chunk) }), chunk != nil else { return }
    }
  }

  private func request(body: HTTPClientRequest.Body, _ client: CoordinatorClient) -> HTTPClientRequest {
    var request = client.request(path, method: "POST", headers: ["Content-Type": "application/x-ndjson"], body: body)
    // The sequence may be of any length.
    request.timeout = nil
    request.idleTimeout = CoordinatorClient.responseTimeout
    return request
  }
}
