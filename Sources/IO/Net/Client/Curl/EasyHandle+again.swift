import CCurl

/// Beginning a request anew that met the end of its connection instead of an answer.
///
/// libcurl would do that by itself where it takes the connection for a stale one, without asking whether the request
/// may be repeated, and would tell nobody why. So it is kept from it, and what it gives up is looked at here. Only what
/// a server of HTTP/2 has refused unprocessed (RFC 9113, section 8.7) it still repeats, and says so in its log, which
/// also tells the rest: the number of a request, and the last one that a closing server handles.
extension EasyHandle {
  /// A server that refuses everything is believed in the end.
  private static let mostRestarts = 5

  /// Whether libcurl repeats nothing but what was refused. An option for RTSP brings that about for every protocol; a
  /// libcurl that was built without RTSP does not know it.
  static let repeatsOnlyRefused: Bool = {
    guard let easy = curl_easy_init() else { return false }
    defer { curl_easy_cleanup(easy) }
    return shim_set_long(easy, CURLOPT_RTSP_REQUEST, CURL_RTSPREQ_RECEIVE) == CURLE_OK
  }()

  /// libcurl is done with the transfer. Returns whether that is to be made again.
  func isToRestart(after result: CURLcode) -> Bool {
    guard let exchange, exchange.transfer.isActive, case .none = relayAddress else { return false }
    let transfer = exchange.transfer
    // Behind the whole body, libcurl leaves it at that.
    if heldHead?.status == 417 {
      forgetSent()
      return exchange.stopExpecting()
    }
    guard headReader.isUntouched else { return false }
    if wantsFreshConnection, result == CURLE_ABORTED_BY_CALLBACK {
      return restarts < Self.mostRestarts
        || transfer.fail(.closed, "every connection to it closed before the request could be sent")
    }
    if exchange.switchesToHTTP2(after: result) { return true }
    guard result == CURLE_OK || CurlFailure.isLoss(result) else { return false }
    return wasRefused ? mayRestart(refused: exchange) : mayRestart(lost: exchange)
  }

  /// The server has handled nothing of it: it said so, or libcurl has given up what it refused again and again.
  private var wasRefused: Bool {
    connection?.hasRefused(stream) == true || Self.repeatsOnlyRefused && failureText.hasPrefix("Connection died")
  }

  private func mayRestart(refused exchange: CurlExchange) -> Bool {
    forgetSent()
    guard restarts < Self.mostRestarts, exchange.rewindBody(to: 0) else {
      return exchange.transfer.fail(
        .closed, "the server refused the request \(restarts + 1) times without processing it")
    }
    // Many at once may be more than the next connection takes, too: the first one there is sure of its place.
    wantsFreshConnection = restarts > 0
    return true
  }

  private func mayRestart(lost exchange: CurlExchange) -> Bool {
    // One that had served nobody yet: its end says something of the server, or of the request.
    guard let connection, connection.answers > 0 else { return false }
    guard sentBytes == 0 || exchange.transfer.request.mayBeSentTwice else {
      return exchange.transfer.fail(.closed, TransferFailure.notResent(exchange.transfer.request.method))
    }
    // Others that rest may be dead, too. With HTTP/2, all that was under way would open one each.
    wantsFreshConnection = connection.speaksHTTP1
    return restarts < Self.mostRestarts && exchange.rewindBody(to: 0)
  }

  /// Before the transfer is added again; it must have been removed.
  func restart() {
    guard let exchange else { preconditionFailure("a handle without a transfer begins anew") }
    let (count, isFresh) = (restarts + 1, wantsFreshConnection)
    exchange.willRestart()
    letGo()
    (restarts, wantsFreshConnection) = (count, isFresh)
    load(exchange, names: [])
  }

  // MARK: libcurl's log

  /// A line of it. Wordings that are not known here only leave it open what became of a request.
  func read(log line: UnsafeRawBufferPointer) {
    if let number = Self.number(behind: "Using Stream ID: ", in: line) ?? Self.number(behind: "[HTTP/2] [", in: line) {
      stream = number
    } else if line.starts(with: "recveived GOAWAY".utf8) || line.starts(with: "received GOAWAY".utf8) {
      guard let equals = line.lastIndex(of: UInt8(ascii: "=")) else { return }
      connection?.takesNoMore(behind: Self.number(line[(equals + 1)...]))
    } else if line.starts(with: "Connection died".utf8) && Self.repeatsOnlyRefused
      || line.starts(with: "Downgrades to HTTP/1.1".utf8)
    {
      // What is sent next is sent for the first time.
      forgetSent()
      leaveConnection()
      exchange?.requestWasRefused()
    }
  }

  private static func number(behind words: StaticString, in line: UnsafeRawBufferPointer) -> Int? {
    // The program's own constant: it lives as long as the program.
    let words = UnsafeBufferPointer(start: words.utf8Start, count: words.utf8CodeUnitCount)
    return line.starts(with: words) ? number(line[words.count...]) : nil
  }

  private static func number(_ text: Slice<UnsafeRawBufferPointer>) -> Int {
    text.prefix { $0 &- UInt8(ascii: "0") < 10 }.prefix(10).reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
  }
}
