import JSON

extension StoredRow {
  /// As `TaskParts` describes it; nil if only its digest is stored.
  func describedRequest(in results: LineFile) -> JSONValue? {
    guard requestOffset >= 0 else { return nil }
    return (try? JSONValue.parse(LineFile.Reader(results).line(at: requestOffset))).map(
      ReleasedIdentity.withoutSettings)
  }
}
