import DNS
import Glibc

/// The UDP sockets that a resolver uses for its DNS queries.
///
/// Each socket is connected, so the kernel picks a random source port, drops datagrams from other senders and reports
/// ICMP errors. A socket is closed when its last query finishes. To keep source ports unpredictable (RFC 5452), new
/// queries move to a new socket after `queriesPerPort` queries, as far as `maxDescriptors` allows.
///
/// Guarded by: the loop's thread.
final class QuerySockets {
  /// One UDP socket, with its own source port, that is connected to a name server.
  private final class QuerySocket {
    let server: NameServer
    let descriptor: Int32
    /// The socket's registration with the loop; nil once the socket is closed.
    var watch: Watch?
    /// The total number of queries sent on this socket.
    var sentCount = 0
    /// The number of queries on this socket that have not finished.
    var pendingCount = 0

    init(_ server: NameServer, _ descriptor: Int32) {
      self.server = server
      self.descriptor = descriptor
    }
  }

  static let maxDescriptors = 6
  private static let queriesPerPort = 64

  private let loop: EventLoop
  private let report: (ResolverInput) -> Void
  /// The open sockets, oldest first.
  private var sockets: [QuerySocket] = []
  /// The socket of each unfinished query, by DNS query ID.
  private var socketsByQueryID: [UInt16: QuerySocket] = [:]

  /// Creates an empty set of sockets.
  ///
  /// - Parameter report: receives responses and delivery failures. It may be called synchronously from `send`.
  init(loop: EventLoop, report: @escaping (ResolverInput) -> Void) {
    self.loop = loop
    self.report = report
  }

  func send(_ query: [UInt8], id: UInt16, to server: NameServer) {
    do throws(LoopError) {
      let querySocket = try querySocket(for: server)
      querySocket.sentCount += 1
      querySocket.pendingCount += 1
      socketsByQueryID[id] = querySocket
      guard Glibc.send(querySocket.descriptor, query, query.count, 0) < 0 else { return }
      // A full send buffer is treated as packet loss, which retransmission handles.
      if errno != EAGAIN, errno != ENOBUFS, errno != EINTR { fail(querySocket) }
    } catch {
      report(.undeliverable(id: id, LookupFailure(transport: error)))
    }
  }

  /// Stops waiting for the response to a query, and closes its socket if no other query uses it.
  func forget(_ id: UInt16) {
    guard let querySocket = socketsByQueryID.removeValue(forKey: id) else { return }
    querySocket.pendingCount -= 1
    if querySocket.pendingCount == 0 { close(querySocket) }
  }

  /// Returns the socket for the next query to `server`, and opens one if needed.
  private func querySocket(for server: NameServer) throws(LoopError) -> QuerySocket {
    guard let current = sockets.last(where: { $0.server == server }) else { return try open(to: server) }
    // Switch to a new socket once the current one has sent `queriesPerPort` queries. Do so only if, after the switch,
    // `maxDescriptors` still allows one socket for each of the other name servers.
    guard current.sentCount >= Self.queriesPerPort, sockets.count + DNSLimits.maxNameServers <= Self.maxDescriptors
    else {
      return current
    }
    return (try? open(to: server)) ?? current
  }

  private func open(to server: NameServer) throws(LoopError) -> QuerySocket {
    let address = SocketAddress(server)
    let querySocket = QuerySocket(server, try Socket.open(address, stream: false))
    do throws(LoopError) {
      Socket.setOption(querySocket.descriptor, SOL_SOCKET, SO_RCVBUF, LoopLimits.datagramBufferBytes)
      guard address.withSockAddr({ connect(querySocket.descriptor, $0, $1) }) == 0 else {
        throw LoopError(errno: errno, "connect to \(address)")
      }
      querySocket.watch = try loop.watch(querySocket.descriptor, .read) { [self] _ in receive(on: querySocket) }
    } catch {
      Glibc.close(querySocket.descriptor)
      throw error
    }
    sockets.append(querySocket)
    return querySocket
  }

  private func receive(on querySocket: QuerySocket) {
    for _ in 0..<LoopLimits.maxDNSResponsesPerEvent {
      guard querySocket.watch != nil else { return }
      let count = recv(querySocket.descriptor, loop.receiveBuffer.baseAddress, loop.receiveBuffer.count, 0)
      guard count >= 0 else { return errno == EAGAIN || errno == EINTR ? () : fail(querySocket) }
      guard count >= 2 else { continue }
      // A DNS message starts with its 16-bit ID.
      let id = UInt16(loop.receiveBuffer[0]) << 8 | UInt16(loop.receiveBuffer[1])
      if socketsByQueryID[id] === querySocket { report(.received(Array(loop.receiveBuffer[..<count]), id: id)) }
    }
  }

  /// Closes the socket and reports all of its queries as undeliverable.
  private func fail(_ querySocket: QuerySocket) {
    close(querySocket)
    for id in socketsByQueryID.keys.filter({ socketsByQueryID[$0] === querySocket })
    where socketsByQueryID[id] === querySocket {
      report(.undeliverable(id: id, .unreachable))
    }
  }

  private func close(_ querySocket: QuerySocket) {
    guard let watch = querySocket.watch.take() else { return }
    watch.cancel()
    Glibc.close(querySocket.descriptor)
    sockets.removeAll { $0 === querySocket }
  }
}

extension SocketAddress {
  init(_ server: NameServer) { self.init(ipBytes: server.address, port: server.port)! }
}

extension LookupFailure {
  init(transport error: LoopError) {
    self = error.code == .exhausted ? .exhausted(LoopError.text(of: error.errno)) : .unreachable
  }
}
