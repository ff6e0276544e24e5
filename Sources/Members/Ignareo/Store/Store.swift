internal import Clockwork
internal import Fetch
internal import Loop

/// A directory or an S3 bucket in which downloads are saved.
protocol Store: Sendable {
  func destination(for target: SaveTarget, _ context: TaskContext) -> any Destination
  /// Returns the first `StoreLimits.sniffedBytes` bytes of the file that a download would replace, or nil if there is
  /// no such file.
  func firstBytes(ofFileAt target: SaveTarget, _ context: TaskContext) async throws -> [UInt8]?
  /// Returns the file that a download would replace, if that file already has the given content.
  func file(at target: SaveTarget, with content: FileContent, _ context: TaskContext) async throws -> SavedFile?
}

/// Identifies the content of a file by its size and hash.
struct FileContent: Sendable {
  let bytes: Int
  let sha256: String
  /// When the content was first seen, so an older file cannot have this content. Nil if unknown.
  var firstSeen: Timestamp?
}

/// Writes the bytes of one download to a store. Call its methods on the download's event loop, one at a time.
protocol Destination: AnyObject, Sendable {
  /// Adopts the partial file of an earlier attempt, if there is one.
  ///
  /// - Returns: the version of the remote file that was being downloaded, and the number of bytes already saved.
  func recover(isRetry: Bool) async throws -> (version: RemoteVersion, offset: Int)?
  /// Starts writing `version` from its first byte, and discards all bytes written earlier.
  func begin(_ version: RemoteVersion)
  func write(_ block: [UInt8]) async throws
  /// Appends the last bytes, verifies the file, makes it durable, and gives it its final name.
  func publish(_ tail: [UInt8]) async throws -> SavedFile
  /// Releases the resources of a download that was not published. With `keepingPartial`, the partial file may be kept
  /// for a later attempt to resume.
  func abandon(keepingPartial: Bool) async
}

struct SavedFile: Sendable {
  /// The path relative to the root of the store.
  let path: String
  let bytes: Int
  let sha256: String
}

/// An error in the configuration or the credentials of a store.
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
  /// Returns a failure that affects every download, so the batch pauses until an operator has fixed the cause.
  ///
  /// - Parameter store: the store's name if it is a directory, because the failure may then affect only this node.
  static func storeFailure(_ message: String, directory store: String? = nil) -> TaskFailure {
    var failure = TaskFailure(.internal, message)
    failure.pausesBatch = true
    failure.failedStore = store
    return failure
  }

  static func badSavePath(_ reason: String) -> TaskFailure {
    TaskFailure(.badArguments, "/save/path \(reason)", mayHaveTakenEffect: true, pointer: "/save/path")
  }
}
