import JSON

/// Encodes and decodes the main record of a batch's `ended` log, which holds the batch's manifest and outcome. The
/// result of the batch's webhook call is a separate record in that log.
package enum EndedBatch {
  package static func record(_ manifest: BatchManifest, _ outcome: BatchOutcome) -> [UInt8] {
    var writer = JSONWriter()
    writer.object {
      manifest.write(into: &$0)
      $0.object("outcome") { outcome.write(into: &$0) }
    }
    var record = RecordWriter()
    JournalRecord.ended(writer.bytes[...]).write(into: &record)
    return record.bytes
  }

  package static func parse(_ bytes: ArraySlice<UInt8>) -> (BatchManifest, BatchOutcome)? {
    guard let json = try? JSONValue.parse(bytes), let manifest = BatchManifest(json),
      let outcome = json["outcome"].flatMap({ BatchOutcome($0) })
    else { return nil }
    return (manifest, outcome)
  }
}
