import Batch
import Fetch
import JSON
import Messages

/// Fuzzes the parsing of task lines. A line must yield the same task, or be rejected alike, whether it is parsed alone
/// or after similar lines. Tasks must also survive a round trip through a shard's encoding.
func fuzzTaskLines(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  var reader = TaskSpecReader(defaults: nil)
  var tasks: [ArraySlice<UInt8>] = []
  for line in input(start, count).split(separator: 0x0a) {
    let alone = try? TaskSpec(parsing: line)
    // Read the line three times, because the second read may cache it as the template for later lines.
    for _ in 0..<3 {
      let read = try? reader.read(line)
      require(read?.bytes == alone?.bytes && read?.id == alone?.id, "an earlier line changed a task")
      require(read?.traits == alone?.traits, "an earlier line changed where a task runs")
    }
    if let alone { tasks += [alone.bytes[...], alone.bytes[...]] }
    _ = ShardVariant(line)
    _ = ShardVariant.template(in: line).flatMap(URLVariants.init(model:))
  }
  require(roundTrip(tasks) == tasks, "a shard changed a task")
  return 0
}

private func roundTrip(_ tasks: [ArraySlice<UInt8>]) -> [ArraySlice<UInt8>] {
  var writer = ShardTaskWriter()
  var shard = [UInt8]()
  for task in tasks { writer.write(index: 0, attempt: 1, task: task, into: &shard) }
  var variants: URLVariants?
  return shard.split(separator: 0x0a).compactMap { line in
    if let variant = ShardVariant(line) { return variants?.task(url: variant.url, id: variant.id ?? variant.url)[...] }
    guard let template = ShardVariant.template(in: line) else {
      return ArraySlice("{".utf8) + line.dropFirst(#"{"index":0,"attempt":1,"#.utf8.count)
    }
    variants = URLVariants(model: template)
    return nil
  }
}
