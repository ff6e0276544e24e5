import Cron
import Flags
import Loop

/// The system's time zones.
enum ZoneFiles {
  private static let directory =
    FlagScanner.environment("TZDIR").flatMap { $0.isEmpty ? nil : $0 } ?? "/usr/share/zoneinfo"

  /// Blocks. Returns nil unless the name leads to a valid file inside the directory, also through symbolic links.
  static func zone(named name: String, in directory: String = directory) -> ZoneInfo? {
    // `localtime` is a link to the machine's own zone, which may be another one on each coordinator.
    guard ZoneInfo.isName(name), name != "localtime", let root = try? Directory.resolve(directory),
      let path = try? Directory.resolve("\(root)/\(name)"), path.hasPrefix(root + "/"),
      let file = try? File.contents(at: path, limit: ZoneInfo.maxFileBytes + 1)
    else { return nil }
    return ZoneInfo(name: name, file: file)
  }
}
