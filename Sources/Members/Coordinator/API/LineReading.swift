import Batch
import Messages
import Net

/// Reads the lines of a body, piece by piece, on any thread: each by itself, as its draft wants it.
struct LineReading<Value: Sendable>: Sendable {
  typealias Reader = @Sendable (ArraySlice<UInt8>) -> Result<Value, TaskSpecError>

  /// What the pieces so far held, until it is taken.
  private(set) var found: [(line: Int, value: Result<Value, TaskSpecError>)] = []
  /// Of the decoded body: gzipped or not, it is the same submission. Nil where nobody will ask for it.
  private(set) var digest: BodyDigest?
  private var lines = LineSplitter(limit: TaskLimits.maxBytes)

  init(_ digest: BodyDigest?) { self.digest = digest }

  /// Whether to read these bytes, or the line that ends in them, takes longer than a loop should.
  func isLong(with bytes: [UInt8]) -> Bool {
    bytes.count > CoordinatorLimits.linesReadAtOnce
      || lines.bufferedBytes > CoordinatorLimits.linesReadAtOnce && bytes.contains(UInt8(ascii: "\n"))
  }

  /// - Returns: whether all of it could be cut into lines; behind one that is too long nothing can.
  mutating func take(_ bytes: [UInt8], _ read: Reader) -> Bool {
    digest?.update(bytes[...])
    do throws(LineSplitter.TooLong) { try lines.feed(bytes) { found.append(($1, read($0))) } } catch { return fail() }
    return true
  }

  /// The last line may lack its line break.
  mutating func finish(_ read: Reader) -> Bool {
    do throws(LineSplitter.TooLong) { try lines.finish { found.append(($1, read($0))) } } catch { return fail() }
    return true
  }

  private mutating func fail() -> Bool {
    found.append((lines.number, .failure(.lineTooLong)))
    return false
  }

  mutating func takeFound() -> [(line: Int, value: Result<Value, TaskSpecError>)] {
    // The next piece has about as many lines.
    defer { found.removeAll(keepingCapacity: true) }
    return found
  }
}
