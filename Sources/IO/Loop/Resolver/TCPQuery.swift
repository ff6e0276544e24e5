import DNS

/// One DNS query over its own TCP connection (RFC 1035, section 4.2.2). It has no response timeout of its own:
/// `Resolver` calls `close()` at the query's deadline.
///
/// Guarded by: the loop's thread.
final class TCPQuery: TCPConnectionDelegate {
  private let id: UInt16
  /// The callback for the response or a failure; nil once the query is closed.
  private var report: ((ResolverInput) -> Void)?
  private var connector: HappyEyeballsConnector?
  private var connection: TCPConnection?
  private var input: [UInt8] = []

  init(
    _ query: [UInt8], id: UInt16, to server: NameServer, on loop: EventLoop, report: @escaping (ResolverInput) -> Void
  ) {
    self.id = id
    self.report = report
    connector = HappyEyeballsConnector([SocketAddress(server)], on: loop, timeout: LoopLimits.resolverQueueTimeout) {
      [self] result in
      switch result {
      case .failure(let error): self.report?(.undeliverable(id: id, LookupFailure(transport: error)))
      case .success(let connection):
        self.connection = connection
        connection.delegate = self
        // Over TCP, each DNS message is prefixed with its length as a 16-bit big-endian integer.
        connection.write([UInt8(query.count >> 8), UInt8(query.count & 255)] + query)
        connection.startReading()
      }
    }
  }

  func close() {
    report = nil
    connector.take()?.cancel()
    connection.take()?.close()
  }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    bytes.withUnsafeBufferPointer { input += $0 }
    // Bytes 0 and 1 are the length prefix; bytes 2 and 3 are the message ID.
    guard input.count >= 4 else { return }
    let end = 2 + (Int(input[0]) << 8 | Int(input[1]))
    guard input.count >= end else { return }
    if UInt16(input[2]) << 8 | UInt16(input[3]) == id { report?(.received(Array(input[2..<end]), id: id)) }
    // If the resolver accepted the response above, it has already called `close()`, so `report` is nil and this line
    // does nothing. If the response had the wrong ID or the resolver rejected it, this line fails the query.
    report?(.undeliverable(id: id, .malformed))
  }

  func connectionDrained(_ connection: TCPConnection) {}

  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    report?(.undeliverable(id: id, .unreachable))
  }
}
