import Batch
import JSON
import Messages

/// A task is the same, or is refused the same, whether it is read alone or after similar lines.
func fuzzTaskLines(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  var reader = TaskSpecReader(defaults: nil)
  for line in input(start, count).split(separator: 0x0a) {
    let alone = try? TaskSpec(parsing: line)
    // The second reading may make it the model.
    for _ in 0..<3 {
      let read = try? reader.read(line)
      require(read?.bytes == alone?.bytes && read?.id == alone?.id, "an earlier line changed a task")
      require(read?.traits == alone?.traits, "an earlier line changed where a task runs")
    }
  }
  return 0
}
