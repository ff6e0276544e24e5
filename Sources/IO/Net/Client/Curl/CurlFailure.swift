import CCurl
import Clockwork
import Loop

/// A failed libcurl transfer, translated from its `CURLcode` to an `HTTPClientError` code and message.
struct CurlFailure {
  /// The reason why the client's open-socket callback did not give libcurl a socket.
  enum DialError {
    /// The SSRF rules forbid the address. The value is the error message.
    case denied(String)
    /// Opening the socket failed with this `errno`. `isRelay` is false for a socket to the server. It is true for the
    /// local socket of a `CurlRelay`, through which the client's built-in HTTP/1.1 implementation (`HTTP1Engine`)
    /// passes libcurl a response that it cannot handle itself.
    case noSocket(Int32, isRelay: Bool)
  }

  let code: HTTPClientError.Code
  let message: String
  /// `.server` if the server's certificate was rejected; nil for all other failures.
  private(set) var certificate: HTTPClientError.Certificate?

  /// Returns whether the result means that the connection or stream ended prematurely.
  static func isConnectionLoss(_ result: CURLcode) -> Bool {
    switch result {
    case CURLE_GOT_NOTHING, CURLE_PARTIAL_FILE, CURLE_RECV_ERROR, CURLE_SEND_ERROR, CURLE_HTTP2: true
    default: false
    }
  }

  private init(_ code: HTTPClientError.Code, _ message: String) {
    self.code = code
    self.message = message
  }

  /// Translates `result`, the code with which libcurl ended a failed transfer.
  ///
  /// - Parameters:
  ///   - bodyBytes: the number of body bytes received, or nil if no response head has arrived.
  ///   - hasStartedSending: whether libcurl had a connection, with all proxy and TLS handshakes done, and began to send
  ///     the request.
  ///   - mustNotResend: whether the request has been sent and is not safe to send again.
  ///   - dialError: the reason why the client gave libcurl no socket; nil if that did not happen.
  init(
    _ result: CURLcode, _ handle: EasyHandle, _ request: HTTPClientRequest, bodyBytes: Int?, hasStartedSending: Bool,
    mustNotResend: Bool, dialError: DialError?
  ) {
    let detail = handle.errorMessage
    let text = detail.isEmpty ? String(cString: curl_easy_strerror(result)) : detail
    let errno = Int32(shim_get_long(handle.easy, CURLINFO_OS_ERRNO))
    let isTunneling = !hasStartedSending && request.proxy != nil && request.url.hasPrefix("https:")
    let reason = errno == 0 ? text : LoopError.text(of: errno)
    let closedMessage =
      bodyBytes.map { TransferFailure.closedInBody(after: $0, reason) } ?? TransferFailure.closedBeforeResponse(reason)
    switch result {
    // A failed transfer can have `CURLE_OK`, because libcurl reports success for a truncated response head.
    case CURLE_OK: self.init(.closed, TransferFailure.closedInHead)
    // libcurl returns this code for a header that exceeds its buffer.
    case CURLE_OUT_OF_MEMORY where bodyBytes == nil: self.init(.headTooLarge, TransferFailure.headTooLarge)
    case CURLE_URL_MALFORMAT: self.init(.badURL, text)
    case CURLE_COULDNT_RESOLVE_HOST, CURLE_COULDNT_RESOLVE_PROXY: self.init(.dns, text)
    case CURLE_COULDNT_CONNECT, CURLE_PROXY, CURLE_INTERFACE_FAILED, CURLE_OPERATION_TIMEDOUT:
      // If the request was already sent, its keep-alive connection has died, and this error comes from libcurl's
      // attempt to reconnect. The failure to report is the lost connection, not the failed reconnect.
      if mustNotResend {
        self.init(.closed, TransferFailure.notResent(request.method))
      } else if result == CURLE_OPERATION_TIMEDOUT {
        // The connect timeout is the only timeout that libcurl enforces.
        self.init(.connect, "not connected within \(request.connectTimeout.inSeconds) s")
      } else {
        self = dialError.map(Self.init) ?? Self(.connect, errno == 0 ? text : "connect: \(reason)")
      }
    case CURLE_SSL_CONNECT_ERROR, CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CERTPROBLEM, CURLE_SSL_CIPHER,
      CURLE_SSL_ISSUER_ERROR, CURLE_SSL_CACERT_BADFILE, CURLE_SSL_ENGINE_INITFAILED, CURLE_SSL_INVALIDCERTSTATUS,
      CURLE_SSL_CLIENTCERT:
      if let pemError = EasyHandle.pemError(checking: request) {
        self.init(.badRequest, pemError)
      } else {
        self.init(hasStartedSending ? .protocolError : .tls, handle.tlsErrorMessage(result, text))
        if handle.isCertificateRejected(result) { certificate = .server }
      }
    case CURLE_GOT_NOTHING where isTunneling, CURLE_RECV_ERROR where isTunneling, CURLE_SEND_ERROR where isTunneling:
      self.init(.connect, text)
    case CURLE_GOT_NOTHING: self.init(.closed, TransferFailure.closedBeforeResponse(nil))
    case CURLE_PARTIAL_FILE, CURLE_SEND_ERROR, CURLE_SEND_FAIL_REWIND, CURLE_HTTP2: self.init(.closed, closedMessage)
    // If the server responds and resets the stream while libcurl 7.88 is still sending the request body, libcurl loses
    // the response.
    case CURLE_HTTP2_STREAM where detail.isEmpty:
      self.init(
        .closed, "the server reset the stream during the upload, and its response is lost (HTTP/1.1 would report it)")
    // libcurl returns `CURLE_RECV_ERROR` both for a broken connection and for invalid chunked encoding. The connection
    // is broken if `errno` is set. A stream ID also rules out invalid chunked encoding, because it means HTTP/2, which
    // has no such encoding.
    case CURLE_RECV_ERROR where errno != 0 || handle.streamID > 0: self.init(.closed, closedMessage)
    default: self.init(.protocolError, text)
    }
  }

  private init(_ error: DialError) {
    switch error {
    case .denied(let denial): self.init(.forbidden, denial)
    case .noSocket(let errno, let isRelay):
      let message = "no socket can be opened: \(LoopError.text(of: errno))"
      self.init(
        isRelay ? .closed : .connect, isRelay ? "its response cannot be passed to libcurl: \(message)" : message)
    }
  }
}
