import Batch
import Messages
import Net

/// Splits an NDJSON request body into lines as its chunks arrive, and parses each line with a `Reader`. It can be used
/// on any thread.
struct LineParser<Value: Sendable>: Sendable {
  typealias Reader = @Sendable (ArraySlice<UInt8>) -> Result<Value, TaskSpecError>

  /// The parsed lines that `takeParsedLines` has not returned yet.
  private(set) var parsedLines: [(line: Int, value: Result<Value, TaskSpecError>)] = []
  /// The digest of the decompressed body, so compression does not affect idempotency checks. Nil if no digest is
  /// needed.
  private(set) var digest: BodyDigest?
  private var lines = LineSplitter(limit: TaskLimits.maxBytes)

  init(_ digest: BodyDigest?) { self.digest = digest }

  /// Whether parsing this chunk, or the buffered line that ends in it, would block the event loop for too long.
  func isExpensive(with bytes: [UInt8]) -> Bool {
    bytes.count > CoordinatorLimits.maxInlineParseBytes
      || lines.bufferedBytes > CoordinatorLimits.maxInlineParseBytes && bytes.contains(UInt8(ascii: "\n"))
  }

  /// Parses the lines that end in this chunk.
  ///
  /// - Returns: false if a line is too long. Parsing cannot continue after such a line.
  mutating func feed(_ bytes: [UInt8], _ read: Reader) -> Bool {
    digest?.update(bytes[...])
    do throws(LineSplitter.TooLong) { try lines.feed(bytes) { parsedLines.append(($1, read($0))) } } catch {
      return recordLineTooLong()
    }
    return true
  }

  /// Parses the last line, which may lack a line break. Returns false if that line is too long.
  mutating func finish(_ read: (ArraySlice<UInt8>) -> Result<Value, TaskSpecError>) -> Bool {
    do throws(LineSplitter.TooLong) { try lines.finish { parsedLines.append(($1, read($0))) } } catch {
      return recordLineTooLong()
    }
    return true
  }

  private mutating func recordLineTooLong() -> Bool {
    parsedLines.append((lines.number, .failure(.lineTooLong)))
    return false
  }

  mutating func takeParsedLines() -> [(line: Int, value: Result<Value, TaskSpecError>)] {
    // Keep the capacity, because the next chunk has about as many lines.
    defer { parsedLines.removeAll(keepingCapacity: true) }
    return parsedLines
  }
}
