import CLinux
import Glibc

/// A listener that accepts a single connection from this same process. It is used to feed data to libcurl, which reads
/// only from sockets that libcurl itself has connected.
///
/// It listens on a Unix domain socket with a kernel-assigned abstract address (unix(7), "autobind"). Connections from
/// other processes are closed immediately.
///
/// Guarded by: the event loop's thread; each entry point asserts it.
package final class InProcessListener: @unchecked Sendable {
  private let loop: EventLoop
  private let descriptor: Int32
  private var watch: Watch?
  private let onAccept: (Result<TCPConnection, LoopError>) -> Void
  /// The bytes of the `sockaddr_un` to connect to.
  package let address: [UInt8]

  /// Starts listening.
  ///
  /// - Parameter onAccept: called at most once, with the connection or an error. The listener is closed by then.
  /// - Throws: if the socket cannot be created, bound or watched, for example because file descriptors are exhausted.
  package init(
    on loop: EventLoop, onAccept: @escaping (Result<TCPConnection, LoopError>) -> Void
  ) throws(LoopError) {
    loop.assertCurrent()
    descriptor = try Self.open()
    self.loop = loop
    self.onAccept = onAccept
    do throws(LoopError) {
      address = try Self.bind(descriptor)
      watch = try loop.watch(descriptor, .read) { [unowned self] _ in accept() }
    } catch {
      Glibc.close(descriptor)
      throw error
    }
  }

  /// Opens a non-blocking Unix stream socket to connect with. Returns -1 and sets `errno` on failure.
  package static func openClientSocket() -> Int32 {
    socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue), 0)
  }

  /// Stops listening and closes the socket.
  package func close() {
    loop.assertCurrent()
    guard let watch else { return }
    watch.cancel()
    self.watch = nil
    Glibc.close(descriptor)
  }

  private static func open() throws(LoopError) -> Int32 {
    let descriptor = openClientSocket()
    guard descriptor >= 0 else { throw LoopError(errno: errno, "open a local socket") }
    return descriptor
  }

  private static func bind(_ descriptor: Int32) throws(LoopError) -> [UInt8] {
    var family = sa_family_t(AF_UNIX)
    let isBound = withUnsafePointer(to: &family) {
      // Binding with only the address family makes the kernel assign an abstract address.
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        Glibc.bind(descriptor, $0, socklen_t(MemoryLayout<sa_family_t>.size)) == 0 && listen(descriptor, 1) == 0
      }
    }
    var storage = sockaddr_storage()
    var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
    let hasAddress = withUnsafeMutablePointer(to: &storage) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(descriptor, $0, &length) == 0 }
    }
    guard isBound, hasAddress else { throw LoopError(errno: errno, "bind a local socket") }
    return withUnsafeBytes(of: &storage) { Array($0.prefix(Int(length))) }
  }

  private func accept() {
    let connected = shim_accept(descriptor, nil, nil)
    guard connected >= 0 else {
      if errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM {
        finish(.failure(LoopError(errno: errno, "accept on a local socket")))
      }
      return
    }
    guard shim_peer_process(connected) == getpid() else {
      Glibc.close(connected)
      return
    }
    do throws(LoopError) {
      // A Unix socket peer has no IP address, so use a placeholder.
      let placeholder = SocketAddress(ipBytes: [0, 0, 0, 0], port: 0)!
      finish(.success(try TCPConnection(loop: loop, descriptor: connected, peer: placeholder)))
    } catch {
      Glibc.close(connected)
      finish(.failure(error))
    }
  }

  private func finish(_ result: Result<TCPConnection, LoopError>) {
    close()
    onAccept(result)
  }
}
