internal import Fetch
internal import HTTP
internal import Loop
internal import Net

/// Streams a request body that contains files to the HTTP client. A background thread reads the files.
///
/// Guarded by: the attempt's loop.
final class FileUpload: UploadSource {
  /// The memory budget for the current blocks of all active uploads. Blocks shrink as the number of uploads grows, so
  /// no upload has to wait for memory.
  private static let memoryBudgetBytes = 8 << 20
  private static let blockSizeRange = (8 << 10)...(256 << 10)
  private static let activeCount = Lock(0)
  private static let thread = try? BackgroundThread("uploads")

  private let reader: BodyReader
  private let thread: BackgroundThread
  private let loop: EventLoop
  private var failure: TaskFailure?
  /// True from the read of the first block until the last block has been read.
  private var isActive = false

  private init(_ reader: BodyReader, _ thread: BackgroundThread, _ loop: EventLoop) {
    self.reader = reader
    self.thread = thread
    self.loop = loop
  }

  deinit { setActive(false) }

  /// Sets `body` as the request's body. Throws if one of the files is not readable.
  @inline(never)
  static func attach(_ body: FileBody, to request: inout HTTPClientRequest, _ context: TaskContext) async throws
    -> FileUpload
  {
    guard let thread else { throw TaskFailure(.rejected, "cannot start a thread for uploads; raise ulimit -u") }
    // A random multipart boundary, which always has 32 hexadecimal digits.
    let boundary = String(UInt128.random(in: 1 << 124 ... .max), radix: 16)
    let segments = body.segments(boundary: boundary, headers: &request.headers)
    let loop = context.runner.loop
    let stores = context.runner.stores
    let upload = FileUpload(try await thread.perform(on: loop) { try BodyReader(segments, in: stores) }, thread, loop)
    request.body = .upload(HTTPUpload(source: upload))
    // Without an explicit timeout, the idle timeout ends a stalled upload. An explicit timeout replaces the idle
    // timeout, because the server may need that long to process the file.
    // A task that transfers a file has the timeout `Limits.maxTimeout` unless it sets its own.
    let isUnlimited = request.timeout == nil && context.run.timeout == Limits.maxTimeout
    request.idleTimeout = isUnlimited ? StoreLimits.idleTimeout : nil
    return upload
  }

  var byteCount: Int { reader.byteCount }
  var inlineBytes: [UInt8] { reader.inlineBytes }

  func read(at offset: Int, completion: @escaping ([UInt8]?) -> Void) {
    let share = Self.memoryBudgetBytes / setActive(true)
    let end =
      offset + min(byteCount - offset, Self.blockSizeRange.upperBound, max(Self.blockSizeRange.lowerBound, share))
    thread.run(on: loop) { [reader] in
      Result { () throws(TaskFailure) in try reader.read(offset..<end) }
    } then: { [self] result in
      if case .failure(let error) = result { failure = error }
      if end == byteCount { setActive(false) }
      completion(try? result.get())
    }
  }

  /// Returns the file read failure that caused `error`, or nil if `error` has another cause.
  func cause(of error: HTTPClientError) -> TaskFailure? {
    guard error.code == .badRequest, let failure else { return nil }
    return TaskFailure(.internal, failure.message, mayHaveTakenEffect: !error.isKnownUnprocessed)
  }

  /// - Returns: the number of active uploads.
  @discardableResult
  private func setActive(_ isActive: Bool) -> Int {
    let change = (isActive ? 1 : 0) - (exchange(&self.isActive, with: isActive) ? 1 : 0)
    return Self.activeCount.withLock { count in
      count += change
      return count
    }
  }
}
