internal import Charsets
internal import HTTP
internal import Loop
internal import Net

extension BodyText {
  /// Of a text at a time: three times as much is set aside for it.
  private static let piece = 256 << 10

  /// The body in UTF-8; nil where it is no text. The loop goes on with other things while a long one is read.
  static func read(
    _ response: HTTPClientResponse, isJSON: Bool = false, _ context: TaskContext
  ) async throws -> [UInt8]? {
    let (body, type) = (response.body, response.headers.firstValue("content-type"))
    if body.count > Limits.answerReadAtOnce, let reader = context.runner.reader {
      return await reader.run(on: context.runner.loop) { read(body, type: type, isJSON: isJSON) }
    }
    let text = BodyText.of(body, type: type, isJSON: isJSON)
    guard case .coded(let charset, _) = text else { return text.atOnce(body) }
    if case .pairs(let pairs) = charset, !PairTable.isLearned(pairs) {
      try await BlockingCall.run("charset", on: context.runner.loop) { PairTable.learn(pairs) }
    }
    let computing = context.runner.computing
    while computing.areSpent { try await context.sleep(.zero) }
    return computing.compute { text.atOnce(body) }
  }

  /// The same at once, however long that takes.
  static func read(_ body: [UInt8], type: ArraySlice<UInt8>?, isJSON: Bool = false) -> [UInt8]? {
    BodyText.of(body, type: type, isJSON: isJSON).atOnce(body)
  }

  private func atOnce(_ body: [UInt8]) -> [UInt8]? {
    switch self {
    case .plain(let start): return start == 0 ? body : Array(body[start...])
    case .none: return nil
    case .coded(let charset, let start):
      guard var reader = CharsetReader(body, from: start, in: charset) else { return nil }
      while !reader.isAtEnd { reader.read(Self.piece) }
      return reader.result
    }
  }
}

extension CharsetReader {
  /// Nil for what turned out to be no text.
  fileprivate var result: [UInt8]? {
    // Said to be in another charset, and wrong in it, but without a flaw in UTF-8: that is no chance.
    if flaws > 0, (try? UTF8Span(validating: bytes.span)) != nil { return bytes }
    return hasNull || flaws * 3 > bytes.count ? nil : text
  }
}
