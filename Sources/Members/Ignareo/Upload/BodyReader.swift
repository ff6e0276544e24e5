internal import Fetch
internal import Loop

/// Reads byte ranges of a request body that consists of inline bytes and files, and fails if a file changes during the
/// upload. All reads block.
///
/// A file is opened for each block and closed again, so that uploads do not hold file descriptors that connections
/// need.
struct BodyReader: Sendable {
  /// The metadata by which a change to a file is detected.
  private struct Version: Equatable {
    let inode: UInt
    let size: Int
    let modified: Duration

    init(of file: File) throws(FileError) {
      let status = try file.status()
      inode = status.inode
      size = status.size
      modified = status.modified
    }
  }

  /// The node's stores, which are the named locations that files may be uploaded from.
  private let stores: Stores
  /// Each segment with its byte range in the body. Only files have a version.
  private var parts: [(range: Range<Int>, segment: FileBody.Segment, version: Version?)] = []

  init(_ segments: [FileBody.Segment], in stores: Stores) throws(TaskFailure) {
    self.stores = stores
    for segment in segments {
      var version: Version?
      if case .file(let file) = segment { version = try withOpen(file, Version.init) }
      let (end, overflows) = byteCount.addingReportingOverflow(version?.size ?? segment.inlineBytes.count)
      guard !overflows else { throw TaskFailure(.badArguments, "/files are too large", pointer: "/files") }
      parts.append((byteCount..<end, segment, version))
    }
  }

  var byteCount: Int { parts.last?.range.upperBound ?? 0 }
  var inlineBytes: [UInt8] { parts.flatMap(\.segment.inlineBytes) }

  func read(_ range: Range<Int>) throws(TaskFailure) -> [UInt8] {
    var block: [UInt8] = []
    for part in parts where part.range.overlaps(range) {
      let overlap = part.range.clamped(to: range)
      let offset = overlap.lowerBound - part.range.lowerBound
      switch part.segment {
      case .bytes(let bytes): block += bytes[offset..<offset + overlap.count]
      case .file(let stored):
        let (piece, version) = try withOpen(stored) { file throws(FileError) in
          (try file.read(overlap.count, at: offset), try Version(of: file))
        }
        guard piece.count == overlap.count, version == part.version else {
          throw TaskFailure(.internal, "'\(stored.path)' changed during its upload")
        }
        // Most blocks come from one file, and need no copy.
        if block.isEmpty { block = piece } else { block += piece }
      }
    }
    return block
  }

  private func withOpen<Value>(_ stored: StoredFile, _ body: (File) throws(FileError) -> Value) throws(TaskFailure)
    -> Value
  {
    func failure(_ code: TaskFailure.Code, _ cause: String) -> TaskFailure {
      let message = "\(stored.pointer): cannot upload '\(stored.path.prefix(300))': \(cause)"
      return TaskFailure(code, message, mayHaveTakenEffect: false, pointer: code == .internal ? nil : stored.pointer)
    }
    guard let store = stores.readable[stored.store] else {
      throw failure(.badArguments, "this node may not read that store; start it with --read-store \(stored.store)=DIR")
    }
    let file: File
    do { file = try store.open(stored.path) } catch {
      throw failure(error.isTransient ? .internal : .badArguments, error.cause)
    }
    do { return try body(file) } catch { throw failure(.internal, error.reason) }
  }
}
