import CCurl
import Clockwork
import Loop

/// A failed libcurl transfer, translated from its `CURLcode` to an `HTTPClientError` code and message.
struct CurlFailure {
  /// The reason why the client did not give libcurl a socket to connect with.
  enum DialError {
    case denied(String)
    case noSocket(Int32, isRelay: Bool)
  }

  let code: HTTPClientError.Code
  let cause: String
  private(set) var certificate: HTTPClientError.Certificate?

  /// Returns whether the result means that the connection or stream ended prematurely.
  static func isConnectionLoss(_ result: CURLcode) -> Bool {
    switch result {
    case CURLE_GOT_NOTHING, CURLE_PARTIAL_FILE, CURLE_RECV_ERROR, CURLE_SEND_ERROR, CURLE_HTTP2: true
    default: false
    }
  }

  private init(_ code: HTTPClientError.Code, _ cause: String) {
    self.code = code
    self.cause = cause
  }

  /// - Parameter bodyBytes: the number of body bytes received, or nil if no response head has arrived.
  init(
    _ result: CURLcode, _ handle: EasyHandle, _ request: HTTPClientRequest, bodyBytes: Int?, isWritten: Bool,
    mustNotResend: Bool, dialProblem: DialError?
  ) {
    let detail = handle.errorMessage
    let text = detail.isEmpty ? String(cString: curl_easy_strerror(result)) : detail
    let errno = Int32(shim_get_long(handle.easy, CURLINFO_OS_ERRNO))
    let isTunneling = !isWritten && request.proxy != nil && request.url.hasPrefix("https:")
    let reason = errno == 0 ? text : LoopError.text(of: errno)
    let closed =
      bodyBytes.map { TransferFailure.closedInBody(after: $0, reason) } ?? TransferFailure.closedBeforeResponse(reason)
    switch result {
    // libcurl reports success for a truncated response head.
    case CURLE_OK: self.init(.closed, TransferFailure.closedInHead)
    // libcurl returns this code for a header that exceeds its buffer.
    case CURLE_OUT_OF_MEMORY where bodyBytes == nil: self.init(.headTooLarge, TransferFailure.headTooLarge)
    case CURLE_URL_MALFORMAT: self.init(.badURL, text)
    case CURLE_COULDNT_RESOLVE_HOST, CURLE_COULDNT_RESOLVE_PROXY: self.init(.dns, text)
    case CURLE_COULDNT_CONNECT, CURLE_PROXY, CURLE_INTERFACE_FAILED, CURLE_OPERATION_TIMEDOUT:
      if mustNotResend {
        self.init(.closed, TransferFailure.notResent(request.method))
      } else if result == CURLE_OPERATION_TIMEDOUT {
        // The connect timeout is the only timeout that libcurl enforces.
        self.init(.connect, "not connected within \(request.connectTimeout.inSeconds) s")
      } else {
        self = dialProblem.map(Self.init) ?? Self(.connect, errno == 0 ? text : "connect: \(reason)")
      }
    case CURLE_SSL_CONNECT_ERROR, CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CERTPROBLEM, CURLE_SSL_CIPHER,
      CURLE_SSL_ISSUER_ERROR, CURLE_SSL_CACERT_BADFILE, CURLE_SSL_ENGINE_INITFAILED, CURLE_SSL_INVALIDCERTSTATUS,
      CURLE_SSL_CLIENTCERT:
      if let pemError = EasyHandle.pemError(checking: request) {
        self.init(.badRequest, pemError)
      } else {
        self.init(isWritten ? .protocolError : .tls, handle.tlsFailure(result, text))
        if handle.isCertificateRejected(result) { certificate = .server }
      }
    case CURLE_GOT_NOTHING where isTunneling, CURLE_RECV_ERROR where isTunneling, CURLE_SEND_ERROR where isTunneling:
      self.init(.connect, text)
    case CURLE_GOT_NOTHING: self.init(.closed, TransferFailure.closedBeforeResponse(nil))
    case CURLE_PARTIAL_FILE, CURLE_SEND_ERROR, CURLE_SEND_FAIL_REWIND, CURLE_HTTP2: self.init(.closed, closed)
    // libcurl 7.88 loses a response that arrives together with the reset of a stream on which it is still sending.
    case CURLE_HTTP2_STREAM where detail.isEmpty:
      self.init(
        .closed, "the server reset the stream during the upload, and its response is lost (HTTP/1.1 would report it)")
    // libcurl returns the same code for an invalid chunk as for a broken connection, but without an errno. HTTP/2 has
    // no chunks.
    case CURLE_RECV_ERROR where errno != 0 || handle.streamID > 0: self.init(.closed, closed)
    default: self.init(.protocolError, text)
    }
  }

  private init(_ problem: DialError) {
    switch problem {
    case .denied(let denial): self.init(.forbidden, denial)
    case .noSocket(let errno, let isRelay):
      let cause = "no socket can be opened: \(LoopError.text(of: errno))"
      self.init(isRelay ? .closed : .connect, isRelay ? "its response cannot be passed to libcurl: \(cause)" : cause)
    }
  }
}
