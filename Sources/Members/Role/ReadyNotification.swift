import Glibc
import Loop

/// The systemd readiness notification (sd_notify(3)). systemd considers a `Type=notify` unit started only once the
/// unit's process has sent this notification. Dependent units (`After=`) therefore start only when this process is
/// listening.
enum ReadyNotification {
  /// Sends `READY=1` to the socket at `path`, the value of `NOTIFY_SOCKET`. Does nothing if `path` is nil or empty.
  static func send(socket path: String?, log: Log) {
    guard let path, !path.isEmpty else { return }
    if !write("READY=1", to: path) {
      log.warning(
        "service_manager_unreached",
        [
          "socket": path, "cause": "\(String(cString: strerror(errno)))",
          "effect": "the systemd unit stays in the activating state",
        ])
    }
  }

  private static func write(_ text: String, to path: String) -> Bool {
    var address = sockaddr_un()
    var name = Array(path.utf8)
    // In an abstract socket address, "@" represents the leading NUL byte, which an environment variable cannot contain.
    if name[0] == UInt8(ascii: "@") { name[0] = 0 }
    guard name.count < MemoryLayout.size(ofValue: address.sun_path) else {
      errno = ENAMETOOLONG
      return false
    }
    address.sun_family = sa_family_t(AF_UNIX)
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: name) }
    let length = socklen_t(MemoryLayout<sa_family_t>.size + name.count)

    let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { return false }
    defer { close(descriptor) }
    let bytes = Array(text.utf8)
    return withUnsafePointer(to: &address) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        sendto(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL), $0, length) == bytes.count
      }
    }
  }
}
