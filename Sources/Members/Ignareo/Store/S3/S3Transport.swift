internal import Loop
internal import Net

/// The HTTP client that all S3 stores share. It runs on a dedicated event loop for the lifetime of the process.
///
/// Uploads must not share the connection limits of tasks, because downloads that are paused waiting for an upload could
/// hold every connection.
///
/// Guarded by: the thread of its loop.
final class S3Transport: @unchecked Sendable {
  static let shared = Result { () throws(StoreSetupError) in try S3Transport() }

  let loop: EventLoop
  private lazy var client = {
    var configuration = HTTPClientConfiguration()
    configuration.maxConnectionsPerHost = StoreLimits.maxS3Connections
    return HTTPClient(loop: loop, configuration: configuration)
  }()

  private init() throws(StoreSetupError) {
    do { loop = try EventLoop.start(name: "store-s3") } catch { throw StoreSetupError("\(error)") }
  }

  /// Sends a request. Can be called from any event loop.
  func fetch(_ request: HTTPClientRequest) async -> Result<HTTPClientResponse, HTTPClientError> {
    let task = loop.spawn { [self] () async -> Result<HTTPClientResponse, HTTPClientError> in
      do throws(HTTPClientError) { return .success(try await client.fetch(request)) } catch { return .failure(error) }
    }
    return await withTaskCancellationHandler(operation: { await task.value }, onCancel: { task.cancel() })
  }
}
