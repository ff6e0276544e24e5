import Foundation

/// A temporary directory in which PostgreSQL's programs run. They refuse to run as root, so a test process that is root
/// runs them as the user `postgres`.
///
/// Guarded by: nothing changes after `init`.
final class ServerDirectory: @unchecked Sendable {
  /// The directory is not under TMPDIR, because the user `postgres` may be unable to enter that.
  let path = "/tmp/ignareo-postgres-\(UUID())"
  /// The user and group IDs of `postgres` if this process is root, otherwise nil.
  private let owner = geteuid() == 0 ? getpwnam("postgres").map { ($0.pointee.pw_uid, $0.pointee.pw_gid) } : nil
  /// The standard input of a shell that stops the servers and deletes the directory when this pipe closes. The pipe
  /// also closes if this process is killed.
  private var watchdog: UnsafeMutablePointer<FILE>?

  /// Debian keeps the server's programs out of PATH, in a directory per version.
  private static let programs = (try? FileManager.default.contentsOfDirectory(atPath: "/usr/lib/postgresql"))?
    .compactMap { Int($0) }.max().map { "/usr/lib/postgresql/\($0)/bin" }

  init() throws {
    guard Self.programs != nil else {
      throw PostgresServer.Failure(description: "PostgreSQL is missing: apt-get install postgresql pgbouncer")
    }
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
    restrict(path, mode: 0o700)
    let cleanup = """
      trap '' INT TERM HUP; read -r _
      [ -f pgbouncer.pid ] && kill -9 $(cat pgbouncer.pid)
      pg_ctl stop --wait -D data -m immediate; rm -rf \(path)
      """
    watchdog = popen("exec \(command(cleanup)) > /dev/null 2>&1", "we")
  }

  deinit { if let watchdog { pclose(watchdog) } }

  func write(_ text: String, to name: String) throws {
    try text.write(toFile: "\(path)/\(name)", atomically: false, encoding: .utf8)
    restrict("\(path)/\(name)", mode: 0o600)
  }

  /// Runs a shell script and returns its output.
  @discardableResult
  func run(_ script: String) throws -> String {
    guard let pipe = popen("exec \(command(script)) 2>&1 < /dev/null", "re") else {
      throw PostgresServer.Failure(description: "cannot start a shell: \(String(cString: strerror(errno)))")
    }
    var bytes: [UInt8] = []
    while case let byte = fgetc(pipe), byte != EOF { bytes.append(UInt8(byte)) }
    let output = String(decoding: bytes, as: UTF8.self).trimmingCharacters(in: .newlines)
    guard pclose(pipe) == 0 else {
      let log = (try? String(contentsOfFile: "\(path)/server.log", encoding: .utf8)) ?? ""
      throw PostgresServer.Failure(description: "`\(script)` failed: \(output)\n\(log.suffix(2000))")
    }
    return output
  }

  private func command(_ script: String) -> String {
    let fullScript = "PATH=\(Self.programs ?? ""):$PATH:/usr/sbin; cd \(path) || exit\n\(script)"
    let asOwner = owner.map { "setpriv --reuid \($0.0) --regid \($0.1) --clear-groups " } ?? ""
    return "\(asOwner)sh -c '\(fullScript.replacingOccurrences(of: "'", with: "'\\''"))'"
  }

  private func restrict(_ file: String, mode: mode_t) {
    chmod(file, mode)
    if let (user, group) = owner { chown(file, user, group) }
  }
}
