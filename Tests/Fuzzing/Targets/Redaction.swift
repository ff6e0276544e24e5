import Batch
import JSON

@testable import Messages

/// Fuzzes the redaction of credentials. The scanner must accept any text, and any JSON document must still be valid
/// after redaction.
func fuzzRedaction(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  for isRequest in [false, true] {
    let ranges = CredentialScanner(text: bytes, isRequest: isRequest).ranges
    require(zip(ranges, ranges.dropFirst()).allSatisfy { $0.upperBound <= $1.lowerBound }, "ranges overlap")
    _ = Redactor.masking(ranges, in: bytes)
  }
  guard let json = try? JSONValue.parse(bytes) else { return 0 }
  let task = RedactedTask(json)
  for document in [task.document, task.redactor.document(json)] {
    require((try? JSONValue.parse(Array(document.bytes))) != nil, "redaction wrote invalid JSON")
  }
  return 0
}
