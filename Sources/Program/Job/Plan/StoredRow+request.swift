import JSON

extension StoredRow {
  /// Reads the row's request from the job's results file, as a JSON object of its parts (see `TaskParts`). Returns nil
  /// if only the request's digest is stored.
  func describedRequest(in results: LineFile) -> JSONValue? {
    guard requestOffset >= 0 else { return nil }
    return (try? JSONValue.parse(LineFile.Reader(results).line(at: requestOffset))).map(
      Format2Digests.withoutSettings)
  }
}
