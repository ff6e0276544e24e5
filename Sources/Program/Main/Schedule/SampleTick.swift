import Cron
import Flags
import JSON

/// Replaces `{{$tick}}` while a command builds and validates the tasks of a schedule. Templates and checks then
/// see a plain time, as a node will, and need to know nothing about schedules.
enum SampleTick {
  /// A valid time that no input contains.
  private static let text = "0987-06-05T04:32:19.876Z"

  static func inserted(into json: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    Tick.spellings.reduce(json) { replacing($1, with: text, in: $0) }
  }

  /// Inserts the time into what flags define, but only with `--schedule`. Otherwise `$tick` is the name of a column.
  static func inserted(into json: JSONValue, for flags: ScannedFlags) -> JSONValue {
    flags.has(.schedule) ? JSONValue(trusted: inserted(into: json.bytes)) : json
  }

  static func removed(from json: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    replacing(text, with: Tick.placeholder, in: json)
  }

  private static func replacing(_ old: String, with new: String, in json: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    json.replacing(old.utf8, with: new.utf8)
  }
}
