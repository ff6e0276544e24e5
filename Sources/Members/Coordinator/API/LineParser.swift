import Batch
import Messages
import Net

/// Splits an NDJSON request body into lines as its chunks arrive, and parses each line with a `Reader`. It can be used
/// on any thread.
///
/// A chunk is parsed in steps of bounded size, because the defaults can turn each line of two bytes into a megabyte.
struct LineParser<Value: Sendable>: Sendable {
  typealias Reader = @Sendable (ArraySlice<UInt8>) -> Result<Value, TaskSpecError>

  /// The parsed lines that `takeParsedLines` has not returned yet.
  private(set) var parsedLines: [(line: Int, value: Result<Value, TaskSpecError>)] = []
  /// The digest of the decompressed body, so compression does not affect idempotency checks. Nil if no digest is
  /// needed.
  private(set) var digest: BodyDigest?
  private var lines = LineSplitter(limit: TaskLimits.maxBytes)
  /// The part of the current chunk that no step has read.
  private var input: ArraySlice<UInt8> = []

  init(_ digest: BodyDigest?) { self.digest = digest }

  var hasInput: Bool { !input.isEmpty }

  /// Whether the next step would block the event loop for too long. Any step after a chunk's first counts as such, so
  /// that one turn never runs many.
  var isExpensive: Bool {
    input.startIndex > 0 || input.count > CoordinatorLimits.maxInlineParseBytes
      || lines.bufferedBytes > CoordinatorLimits.maxInlineParseBytes && input.contains(UInt8(ascii: "\n"))
  }

  mutating func receive(_ chunk: [UInt8]) {
    assert(!hasInput, "the previous chunk is not parsed yet")
    input = chunk[...]
  }

  /// Parses lines until the chunk ends, or their defaults amount to `taskBytesPerTurn`. After an error of size, the
  /// parser must not be used again.
  ///
  /// - Parameter sharedBytes: the size of the defaults that `read` adds to each line.
  mutating func step(adding sharedBytes: Int, _ read: Reader) {
    let bytes = exchange(&input, with: [])
    var addedBytes = 0
    do throws(LineSplitter.TooLong) {
      input = try lines.feed(bytes) { line, number in
        parsedLines.append((number, read(line)))
        addedBytes += sharedBytes
        return addedBytes < CoordinatorLimits.taskBytesPerTurn
      }
    } catch {
      parsedLines.append((error.line, .failure(.lineTooLong)))
    }
    digest?.update(bytes.dropLast(input.count))
  }

  /// Parses the last line, which may lack a line break.
  mutating func finish(_ read: (ArraySlice<UInt8>) -> Result<Value, TaskSpecError>) {
    do throws(LineSplitter.TooLong) { try lines.finish { parsedLines.append(($1, read($0))) } } catch {
      parsedLines.append((error.line, .failure(.lineTooLong)))
    }
  }

  mutating func takeParsedLines() -> [(line: Int, value: Result<Value, TaskSpecError>)] {
    // Keep the capacity, because the next chunk has about as many lines.
    defer { parsedLines.removeAll(keepingCapacity: true) }
    return parsedLines
  }
}
