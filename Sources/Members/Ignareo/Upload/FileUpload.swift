internal import Fetch
internal import HTTP
internal import Loop
internal import Net

/// Feeds a `FileBody` to the HTTP client from a thread that reads it.
///
/// Guarded by: the attempt's loop.
final class FileUpload: UploadSource {
  /// For one block of each active upload. Blocks shrink as uploads multiply, so none has to wait for memory.
  private static let sharedBytes = 8 << 20
  private static let blockBytes = (8 << 10)...(256 << 10)
  private static let activeCount = Lock(0)
  private static let thread = try? BackgroundThread("uploads")

  private let reader: BodyReader
  private let thread: BackgroundThread
  private let loop: EventLoop
  private var failure: TaskFailure?
  /// From its first block to its last.
  private var isActive = false

  private init(_ reader: BodyReader, _ thread: BackgroundThread, _ loop: EventLoop) {
    (self.reader, self.thread, self.loop) = (reader, thread, loop)
  }

  deinit { setActive(false) }

  /// Makes the files the request's body. Fails if one is not readable.
  @inline(never)
  static func attach(_ body: FileBody, to request: inout HTTPClientRequest, _ context: TaskContext) async throws
    -> FileUpload
  {
    guard let thread else { throw TaskFailure(.rejected, "cannot start a thread for uploads; raise ulimit -u") }
    let boundary = String(UInt128.random(in: 1 << 124 ... .max), radix: 16)
    let segments = body.segments(boundary: boundary, headers: &request.headers)
    let (loop, stores) = (context.runner.loop, context.runner.stores)
    let upload = FileUpload(try await thread.perform(on: loop) { try BodyReader(segments, in: stores) }, thread, loop)
    request.body = .upload(HTTPUpload(source: upload))
    // An explicit timeout also says how long the server may take to process the file.
    let isUnlimited = request.timeout == nil && context.run.timeout == Limits.longestTimeout
    request.idleTimeout = isUnlimited ? StoreLimits.idleTimeout : nil
    return upload
  }

  var byteCount: Int { reader.byteCount }
  var inlineBytes: [UInt8] { reader.inlineBytes }

  func read(at offset: Int, completion: @escaping ([UInt8]?) -> Void) {
    let share = Self.sharedBytes / setActive(true)
    let end = offset + min(byteCount - offset, Self.blockBytes.upperBound, max(Self.blockBytes.lowerBound, share))
    thread.run(on: loop) { [reader] in
      Result { () throws(TaskFailure) in try reader.read(offset..<end) }
    } then: { [self] result in
      if case .failure(let error) = result { failure = error }
      if end == byteCount { setActive(false) }
      completion(try? result.get())
    }
  }

  /// Nil unless a failed read has caused the error.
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
