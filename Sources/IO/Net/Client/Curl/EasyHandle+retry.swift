import CCurl

/// The logic that restarts a libcurl request, mainly when its connection closed before any response arrived.
///
/// By default, libcurl resends such a request if it considers the connection stale, without checking whether the
/// request is idempotent and without reporting why. That behavior is disabled where possible (see
/// `retriesOnlyRefusedStreams`), and `shouldRestart` decides instead.
///
/// libcurl still resends a request that an HTTP/2 server refused without processing it (RFC 9113, section 8.7). libcurl
/// reports such a resend only in its debug log, so the log is parsed here. The log also provides each request's stream
/// ID, and the last stream ID in a GOAWAY frame.
///
/// The handle's `exchange` is the request that it runs. The exchange's `transfer` is the caller's whole operation,
/// redirects included.
extension EasyHandle {
  /// The maximum number of restarts, so that a request fails eventually if the server refuses every attempt.
  private static let maxRestarts = 5

  /// Whether libcurl's own retries can be limited to refused HTTP/2 streams. Setting `CURLOPT_RTSP_REQUEST` to
  /// `CURL_RTSPREQ_RECEIVE` has that effect for every protocol, but a libcurl built without RTSP rejects the option.
  static let retriesOnlyRefusedStreams: Bool = {
    guard let easy = curl_easy_init() else { return false }
    defer { curl_easy_cleanup(easy) }
    return shim_set_long(easy, CURLOPT_RTSP_REQUEST, CURL_RTSPREQ_RECEIVE) == CURLE_OK
  }()

  /// Returns whether to restart a transfer that libcurl has finished with `result`.
  ///
  /// Before returning true, this prepares the request, for example by rewinding its body; the caller must then call
  /// `restart()`. Before returning false, it may fail the transfer with a more specific error than `result`.
  func shouldRestart(after result: CURLcode) -> Bool {
    // A relayed request is never restarted: it was sent without libcurl, which only parses its response (`CurlRelay`).
    guard let exchange, exchange.transfer.isActive, case .none = relayState else { return false }
    let transfer = exchange.transfer
    // After a 417 (Expectation Failed), the request must be resent without its `Expect` header, so that response's head
    // is withheld from the caller. libcurl does not resend the request if the 417 arrives after the whole request body
    // was sent, so it is restarted here.
    if withheldHead?.status == 417 {
      resetSentBytes()
      return exchange.removeExpectHeader()
    }
    guard headReader.isEmpty else { return false }
    // `CurlExchange.maySendNow` aborted the attempt before anything was sent, because it needs another connection.
    if wantsFreshConnection, result == CURLE_ABORTED_BY_CALLBACK {
      return restartCount < Self.maxRestarts
        || transfer.fail(.closed, "every connection to it closed before the request could be sent")
    }
    if exchange.switchToHTTP2IfRequired(after: result) { return true }
    guard result == CURLE_OK || CurlFailure.isConnectionLoss(result) else { return false }
    return wasRefused ? prepareRestart(refused: exchange) : prepareRestart(lost: exchange)
  }

  /// Whether the server is known not to have processed the request. Either the server's GOAWAY frame excludes the
  /// stream, or libcurl gave up after the stream was refused repeatedly, which it reports as "Connection died".
  private var wasRefused: Bool {
    connection?.hasRefused(streamID) == true
      || Self.retriesOnlyRefusedStreams && errorMessage.hasPrefix("Connection died")
  }

  /// Decides whether to restart a request that the server refused without processing it. Either rewinds the request
  /// body and returns true, or fails the transfer and returns false.
  private func prepareRestart(refused exchange: CurlExchange) -> Bool {
    resetSentBytes()
    guard restartCount < Self.maxRestarts, exchange.rewindBody(to: 0) else {
      return exchange.transfer.fail(
        .closed, "the server refused the request \(restartCount + 1) times without processing it")
    }
    // A server refuses streams beyond its limit on concurrent streams, and many simultaneous retries on a shared
    // connection could exceed that limit again. From the second restart on, the request therefore gets a new
    // connection, where it is the first stream.
    wantsFreshConnection = restartCount > 0
    return true
  }

  /// Decides whether to restart a request whose connection was lost, and if so rewinds its body. The server may have
  /// processed the request, so this fails the transfer if the request was sent and is not safe to resend.
  private func prepareRestart(lost exchange: CurlExchange) -> Bool {
    // Only a request on a reused connection is restarted, since such a connection may have gone stale while idle. If
    // the connection never delivered a response, the server or the request caused the failure.
    guard let connection, connection.responseCount > 0 else { return false }
    guard sentBytes == 0 || exchange.transfer.request.isRetryable else {
      return exchange.transfer.fail(.closed, TransferFailure.notResent(exchange.transfer.request.method))
    }
    // With HTTP/1.1, the restart uses a new connection, because the other idle connections may be dead too. With
    // HTTP/2, it may share a connection: many requests can be lost together, and each would open its own.
    wantsFreshConnection = connection.speaksHTTP1
    return restartCount < Self.maxRestarts && exchange.rewindBody(to: 0)
  }

  /// Resets the handle for another attempt. Call it after removing the handle from the multi handle, and before adding
  /// it again.
  func restart() {
    guard let exchange else { preconditionFailure("a handle without a transfer begins anew") }
    let count = restartCount + 1
    let isFresh = wantsFreshConnection
    exchange.willRestart()
    releaseTransferState()
    restartCount = count
    wantsFreshConnection = isFresh
    load(exchange, resolveEntries: [])
  }

  // MARK: Parsing libcurl's debug log

  /// Parses one line of the log, and ignores it if it is not recognized. Missing a message is safe: a refused request
  /// is then treated as one that the server may have processed.
  func read(log line: UnsafeRawBufferPointer) {
    // The wording differs between libcurl versions, and "recveived" is libcurl's own typo.
    if let number = Self.number(after: "Using Stream ID: ", in: line) ?? Self.number(after: "[HTTP/2] [", in: line) {
      streamID = number
    } else if line.starts(with: "recveived GOAWAY".utf8) || line.starts(with: "received GOAWAY".utf8) {
      guard let equals = line.lastIndex(of: UInt8(ascii: "=")) else { return }
      connection?.recordGoAway(lastProcessed: Self.number(line[(equals + 1)...]))
    } else if line.starts(with: "Connection died".utf8) && Self.retriesOnlyRefusedStreams
      || line.starts(with: "Downgrades to HTTP/1.1".utf8)
    {
      // libcurl logs these messages when it is about to resend a request that the server did not process. The next
      // transmission therefore counts as the first.
      resetSentBytes()
      leaveConnection()
      exchange?.requestWasRefused()
    }
  }

  private static func number(after prefix: StaticString, in line: UnsafeRawBufferPointer) -> Int? {
    // The bytes of a `StaticString` live as long as the program.
    let prefix = UnsafeBufferPointer(start: prefix.utf8Start, count: prefix.utf8CodeUnitCount)
    return line.starts(with: prefix) ? number(line[prefix.count...]) : nil
  }

  private static func number(_ text: Slice<UnsafeRawBufferPointer>) -> Int {
    text.prefix { $0 &- UInt8(ascii: "0") < 10 }.prefix(10).reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
  }
}
