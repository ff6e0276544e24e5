import Batch
import Cron
import Digests
import JSON

/// The stored form of a schedule: the member `schedule` in the manifest of an empty open batch. The manifest
/// itself has the schedule's name, its owner, the names of its secrets, and the time of the definition.
///
/// A definition never changes. A newer one replaces it.
struct ScheduleDefinition: Sendable {
  var options: ScheduleOptions
  var submission: ScheduledSubmission
  /// Whether the owner is a token, and not a certificate.
  let isOwnedByToken: Bool
  /// Orders the definitions of a schedule. Their IDs would not, after the clock was set back.
  var revision = 1
  /// Whether the definition has replaced a paused one. Pausing its batch would take a second commit, and a crash
  /// before that commit would resume the schedule.
  var startsPaused = false
  /// Why the replaced definition was in doubt: another coordinator may have run its latest tick.
  var doubt: BatchDoubt.Cause?

  var bytes: [UInt8] {
    var writer = JSONWriter()
    writer.object {
      $0.member("revision", revision)
      options.write(into: &$0)
      if isOwnedByToken { $0.member("token", true) }
      if startsPaused { $0.member("paused", true) }
      $0.member("doubt", ifPresent: doubt?.rawValue)
      $0.member("zone_file", ifPresent: options.zone.map { Base64.encode($0.file) })
      $0.member("batch", submission.encoded)
    }
    return writer.bytes
  }
}

extension ScheduleDefinition {
  /// - Parameter zone: looks up the system's version of a time zone, which may be newer than the stored one.
  init?(_ bytes: [UInt8], zone: (String) -> ZoneInfo?) {
    let json = JSONValue(trusted: bytes[...])
    let stored = { name in json["zone_file"]?.string.flatMap(Base64.decode).flatMap { ZoneInfo(name: name, file: $0) } }
    guard let revision = json["revision"]?.int,
      let submission = json["batch"].flatMap(ScheduledSubmission.init(encoded:)),
      let options = try? ScheduleOptions(json, zone: { zone($0) ?? stored($0) })
    else { return nil }
    self.init(
      options: options, submission: submission, isOwnedByToken: json["token"]?.bool == true, revision: revision,
      startsPaused: json["paused"]?.bool == true, doubt: json["doubt"]?.string.flatMap(BatchDoubt.Cause.init))
  }
}
