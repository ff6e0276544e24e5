package import Loop
import Net

/// A `SpoolFile` of a job's lines. Its errors say how to continue the job.
package final class LineFile: Sendable {
  package let spool: SpoolFile

  /// Creates a temporary file that has no path and disappears with the process.
  package init() { spool = SpoolFile() }

  /// - Parameter length: the number of valid bytes. Appending overwrites any bytes after them. Nil means the whole
  ///   file, and 0 creates the file if it is missing.
  package init(path: String, length: Int? = nil) throws(JobError) {
    let size: Int
    do throws(FileError) {
      let file = try File(path, length == 0 ? [.readWrite, .create] : .readWrite)
      size = try file.status().size
      spool = SpoolFile(file, name: path, length: length ?? size)
    } catch { throw JobError(error) }
    guard (0...size).contains(spool.byteCount) else { throw JobError("\(path) is truncated; \(JobError.freshAdvice)") }
  }

  package var byteCount: Int { spool.byteCount }

  /// - Parameter line: without its line break.
  package func append(_ line: ArraySlice<UInt8>) throws(JobError) {
    do { try spool.append(line: line) } catch { throw JobError(error) }
  }

  /// Appends raw bytes, without a line break.
  package func append(piece: [UInt8]) throws(JobError) {
    do { try spool.append(piece) } catch { throw JobError(error) }
  }

  func flush() throws(JobError) {
    do { try spool.flush() } catch { throw JobError(error) }
  }

  func sync() throws(JobError) {
    do { try spool.sync() } catch { throw JobError(error) }
  }

  /// Discards the bytes beyond `length`.
  func truncate(to length: Int) { spool.truncate(to: length) }

  /// One pass over a file.
  ///
  /// Guarded by: the loop's thread, on which the command runs.
  package final class Reader: @unchecked Sendable {
    private let file: SpoolFile
    private var offset: Int
    private let end: Int
    @exclusivity(unchecked) private var unread: ArraySlice<UInt8> = []
    /// How many bytes the next read fetches. It is small after a seek, so that reading in random order stays cheap, and
    /// doubles with each read.
    private var readAhead = SpoolFile.chunkBytes

    package init(_ file: LineFile, bytes: Range<Int> = 0..<Int.max) {
      self.file = file.spool
      offset = bytes.lowerBound
      end = bytes.upperBound
    }

    /// The next chunk, which need not end at a line break; nil at the end. Do not mix it with `nextLine`.
    package func nextPiece() throws(JobError) -> [UInt8]? {
      let piece = try nextSlice()
      return piece.isEmpty ? nil : Array(piece)
    }

    private func nextSlice() throws(JobError) -> ArraySlice<UInt8> {
      let piece: ArraySlice<UInt8>
      do { piece = try file.chunk(at: offset, before: min(end, offset + readAhead)) } catch { throw JobError(error) }
      offset = offset + piece.count
      readAhead = min(2 * readAhead, SpoolFile.chunkBytes)
      return piece
    }

    /// Returns the line that begins at this offset. The buffer is reused if it contains the offset.
    func line(at start: Int) throws(JobError) -> ArraySlice<UInt8> {
      if (offset - unread.count...offset).contains(start) {
        unread = unread.suffix(offset - start)
      } else {
        offset = start
        unread = []
        readAhead = 512
      }
      guard let line = try nextLine() else { throw JobError("\(file.name) is truncated; \(JobError.freshAdvice)") }
      return line
    }

    /// The next line without its line break; nil at the end.
    package func nextLine() throws(JobError) -> ArraySlice<UInt8>? {
      var searched = 0
      while true {
        if let end = LineSplitter.lineBreak(in: unread, from: unread.startIndex + searched) {
          defer { unread = unread[(end + 1)...] }
          return unread[..<end]
        }
        guard case let piece = try nextSlice(), !piece.isEmpty else { return nil }
        searched = unread.count
        if unread.startIndex > 0 { unread = Array(unread)[...] }
        unread += piece
      }
    }
  }
}
