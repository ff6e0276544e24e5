import Glibc

/// A single non-blocking connection attempt to one address, with a timeout.
final class TCPConnector: @unchecked Sendable {
  // Guarded by: the event loop's thread. The closures of `watch` and `timer` keep the connector alive until the attempt
  // finishes.
  private let address: SocketAddress
  private let loop: EventLoop
  private var completion: ((Result<TCPConnection, LoopError>) -> Void)?
  private var watch: Watch?
  private var timer: LoopTimer?

  private init(
    _ address: SocketAddress, _ loop: EventLoop, _ completion: @escaping (Result<TCPConnection, LoopError>) -> Void
  ) {
    self.address = address
    self.loop = loop
    self.completion = completion
  }

  @discardableResult
  static func start(
    _ address: SocketAddress, _ loop: EventLoop, _ timeout: Duration,
    _ completion: @escaping (Result<TCPConnection, LoopError>) -> Void
  ) -> TCPConnector {
    loop.assertCurrent()
    let connector = TCPConnector(address, loop, completion)
    do throws(LoopError) {
      let descriptor = try Socket.open(address, stream: true)
      let result = address.withSockAddr { Glibc.connect(descriptor, $0, $1) }
      let errorNumber = errno
      guard result == 0 || errorNumber == EINPROGRESS else {
        Glibc.close(descriptor)
        // `EADDRNOTAVAIL` means either ephemeral port exhaustion or no source address, as on a host without IPv6. If
        // there is a source address, the ports must be exhausted.
        if errorNumber == EADDRNOTAVAIL, Socket.hasSourceAddress(for: address) {
          throw LoopError(.exhausted, "connect to \(address)", errno: errorNumber)
        }
        throw LoopError(errno: errorNumber, "connect to \(address)")
      }
      do throws(LoopError) {
        connector.watch = try loop.watch(descriptor, .write) { _ in connector.handleWritable() }
      } catch {
        Glibc.close(descriptor)
        throw error
      }
      connector.timer = loop.schedule(after: timeout) {
        let descriptor = connector.watch!.descriptor
        connector.watch!.cancel()
        Glibc.close(descriptor)
        connector.finish(.failure(LoopError(.timeout, "connect to \(address) within \(timeout)")))
      }
    } catch {
      // Report the failure asynchronously, because a caller may not be ready for the completion until `start` has
      // returned.
      loop.execute { connector.finish(.failure(error)) }
    }
    return connector
  }

  /// Aborts the attempt. The completion handler is not called.
  func cancel() {
    completion = nil
    guard let watch else { return }
    let descriptor = watch.descriptor
    finish(nil)
    Glibc.close(descriptor)
  }

  private func handleWritable() {
    let descriptor = watch!.descriptor
    watch?.cancel()
    let errorNumber = Socket.pendingError(descriptor)
    guard errorNumber == 0 else {
      Glibc.close(descriptor)
      return finish(.failure(LoopError(errno: errorNumber, "connect to \(address)")))
    }
    do throws(LoopError) {
      finish(.success(try TCPConnection(loop: loop, descriptor: descriptor, peer: address)))
    } catch {
      Glibc.close(descriptor)
      finish(.failure(error))
    }
  }

  private func finish(_ result: Result<TCPConnection, LoopError>?) {
    watch?.cancel()
    watch = nil
    timer?.cancel()
    timer = nil
    let completion = self.completion
    self.completion = nil
    if let result { completion?(result) }
  }
}
