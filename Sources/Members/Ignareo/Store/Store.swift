internal import Clockwork
internal import Fetch
internal import Loop

/// A directory or a bucket that downloads are saved in.
protocol Store: Sendable {
  func destination(for target: SaveTarget, _ context: TaskContext) -> any Destination
  /// The first `StoreLimits.sniffedBytes` of the file that a download would replace; nil if there is none.
  func start(ofFileAt target: SaveTarget, _ context: TaskContext) async throws -> [UInt8]?
  /// The file that a download would replace, if it has this content already.
  func file(at target: SaveTarget, with content: FileContent, _ context: TaskContext) async throws -> SavedFile?
}

struct FileContent: Sendable {
  let bytes: Int
  let sha256: String
  /// No file from before this time has the content. Nil if that is unknown.
  var firstSeen: Timestamp?
}

/// Receives the bytes of one download. Call it on its loop, and one method at a time.
protocol Destination: AnyObject, Sendable {
  /// Adopts the partial file of an earlier attempt, if there is one.
  ///
  /// - Returns: its version, and how many bytes of that it has.
  func recover(isRetry: Bool) async throws -> (version: RemoteVersion, offset: Int)?
  /// The following bytes are the start of this version, and replace all earlier ones.
  func begin(_ version: RemoteVersion)
  func write(_ block: [UInt8]) async throws
  /// Appends the last bytes, verifies the file, makes it durable and gives it its name.
  func publish(_ tail: [UInt8]) async throws -> SavedFile
  /// Frees what an unpublished download holds.
  func abandon(keepingPartial: Bool) async
}

struct SavedFile: Sendable {
  /// Relative to the store.
  let path: String
  let bytes: Int
  let sha256: String
}

struct StoreSetupError: Error {
  let message: String

  init(_ message: String) { self.message = message }
}

extension BackgroundThread {
  static func forStore(_ name: String) throws(StoreSetupError) -> BackgroundThread {
    do { return try BackgroundThread(name) } catch { throw StoreSetupError("\(error)") }
  }

  /// Like `run(on:_:)`, for work that may throw.
  func perform<Value: Sendable>(
    on loop: EventLoop, _ body: @escaping @Sendable () throws -> Value
  ) async throws -> Value {
    try await run(on: loop) { Result(catching: body) }.get()
  }
}

extension TaskFailure {
  /// A fault that affects every download, so the batch pauses until an operator has fixed it.
  ///
  /// - Parameter store: the name of a directory store, whose fault may affect only this node.
  static func storeFault(_ message: String, directory store: String? = nil) -> TaskFailure {
    var failure = TaskFailure(.internal, message)
    failure.pausesBatch = true
    failure.failedStore = store
    return failure
  }

  static func badSavePath(_ why: String) -> TaskFailure {
    TaskFailure(.badArguments, "/save/path \(why)", mayHaveTakenEffect: true, pointer: "/save/path")
  }
}
