/// An incremental decoder for one direction of a memberlist TCP stream. It accepts bytes in chunks of any size.
///
/// An unencrypted stream has no length prefix, so it is parsed until its single message is complete. For an encrypted
/// stream, the decoder returns an `.encrypted` event. The caller decrypts the frame in that event and passes the
/// plaintext to `decode(decrypted:)`.
package struct StreamDecoder: Sendable {
  package enum Event: Sendable, Equatable {
    /// The cluster label (see `LabelHeader`) that the connecting peer sent. This event occurs only if the decoder was
    /// created with `readsLabel` and the stream starts with a label header. It is then the first event.
    case label([UInt8])
    /// An encrypted message. `frame` has the layout that `EncryptionFrame` describes. `header` is the 5 bytes before
    /// the frame, which are part of the additional authenticated data.
    case encrypted(header: [UInt8], frame: [UInt8])
    /// Invalid member states in a push/pull were skipped. This event precedes the `.message` event for that push/pull.
    case skipped(SkippedMembers)
    case message(StreamMessage)
  }

  private enum State: Sendable {
    case atLabel
    case atMessage
    case inMessage(MessageProgress)
    /// The message is complete and its `.skipped` event has been returned. The next call to `next` returns the message.
    case complete(StreamMessage)
    case ended
  }

  private var state: State
  private var bytes: [UInt8] = []

  /// Creates a decoder for one stream.
  ///
  /// - Parameter readsLabel: whether the stream may start with a label header. Pass true to decode a request and false
  ///   to decode a response, because only the connecting side sends the header.
  package init(readsLabel: Bool) { state = readsLabel ? .atLabel : .atMessage }

  /// An estimate of the memory in use: the buffered bytes plus the member states decoded from them.
  package var estimatedMemoryBytes: Int {
    switch state {
    case .inMessage(let progress): return bytes.count + progress.memberBytes
    case .atLabel, .atMessage, .complete, .ended: return bytes.count
    }
  }

  package mutating func append(_ chunk: some Sequence<UInt8>) { bytes.append(contentsOf: chunk) }

  /// Returns the next event, or nil if more bytes are needed. No event follows a message or an encrypted frame; later
  /// bytes are ignored.
  package mutating func next() throws(WireError) -> Event? {
    guard bytes.count <= Swim.Limits.maxStreamBytes else { throw WireError(.tooLarge, at: bytes.count) }
    if case .atLabel = state, let event = try readLabel() { return event }
    if case .atMessage = state {
      guard let type = bytes.first else { return nil }
      if type == MessageType.encrypt.rawValue { return try readFrame() }
      state = .inMessage(MessageProgress())
    }
    if case .complete(let message) = state {
      state = .ended
      return .message(message)
    }
    guard case .inMessage(var progress) = state else { return nil }
    state = .ended
    do throws(WireError) {
      let message = try progress.read(bytes)
      guard let skipped = progress.skipped else { return .message(message) }
      state = .complete(message)
      return .skipped(skipped)
    } catch {
      guard error.code == .truncated, !progress.isDecompressed else { throw error }
      state = .inMessage(progress)
      return nil
    }
  }

  /// Decodes the plaintext of an encrypted frame: one message, which may be compressed.
  package static func decode(
    decrypted bytes: [UInt8]
  ) throws(WireError) -> (message: StreamMessage, skipped: SkippedMembers?) {
    var progress = MessageProgress()
    let message = try progress.read(bytes)
    return (message, progress.skipped)
  }

  private mutating func readLabel() throws(WireError) -> Event? {
    guard let first = bytes.first else { return nil }
    guard first == MessageType.label.rawValue else {
      state = .atMessage
      return nil
    }
    do throws(WireError) {
      let (label, rest) = try LabelHeader.split(bytes[...])
      state = .atMessage
      bytes = Array(rest)
      return .label(Array(label))
    } catch {
      guard error.code == .truncated else { throw error }
      return nil
    }
  }

  private mutating func readFrame() throws(WireError) -> Event? {
    let headerBytes = EncryptionFrame.streamHeaderBytes
    guard bytes.count >= headerBytes else { return nil }
    let length = bytes[1..<headerBytes].reduce(0) { $0 << 8 | Int($1) }
    guard length <= Swim.Limits.maxEncryptedStreamBytes else { throw WireError(.tooLarge, at: 1) }
    guard length >= EncryptionFrame.overheadBytes else { throw WireError(.badLength, at: 1) }
    guard bytes.count >= headerBytes + length else { return nil }
    state = .ended
    return .encrypted(header: Array(bytes[..<headerBytes]), frame: Array(bytes[headerBytes..<headerBytes + length]))
  }
}

/// A summary of the member states that were skipped in a push/pull because they had invalid values.
///
/// A peer that runs another implementation may have accepted such a state, and then includes it in every push/pull. If
/// one invalid state failed the whole message, the local member could never merge that peer's member list.
package struct SkippedMembers: Sendable, Equatable {
  package private(set) var count = 1
  /// The error for the first skipped state.
  package let firstError: WireError

  init(firstError: WireError) { self.firstError = firstError }

  fileprivate mutating func incrementCount() { count += 1 }
}

/// The parsing state of a partially received message, kept so that a long member list is not parsed again for each
/// chunk.
private struct MessageProgress: Sendable {
  private struct PartialPushPull: Sendable {
    var isJoin = false
    /// The number of member states that the header announces.
    var stateCount = 0
    /// The size of the application-defined state that follows the member states.
    var userStateBytes = 0
    var states: [PushPull.State] = []
    var skipped: SkippedMembers?

    /// The number of member states read so far, including skipped ones.
    var readCount: Int { states.count + (skipped?.count ?? 0) }
  }

  private var position = 0
  private var partialPushPull: PartialPushPull?
  /// Whether a compressed message was received in full and decompressed. From then on, a `.truncated` error is final,
  /// because more input cannot complete the decompressed message.
  private(set) var isDecompressed = false

  var skipped: SkippedMembers? { partialPushPull?.skipped }

  init() {}

  /// An estimate of the memory that the decoded states use. The factor of 2 allows for the array's spare capacity. The
  /// heap storage of names and metadata is not included. `StreamDecoder.estimatedMemoryBytes` adds the size of the
  /// input to this estimate, which roughly covers that storage.
  var memberBytes: Int { (partialPushPull?.states.count ?? 0) * 2 * MemoryLayout<PushPull.State>.stride }

  /// Parses `bytes`, which is all input received so far, resuming after the last complete member state. Throws
  /// `.truncated` if the message is incomplete.
  mutating func read(_ bytes: [UInt8]) throws(WireError) -> StreamMessage {
    if partialPushPull != nil { return try readMembers(bytes) }
    guard let first = bytes.first else { throw WireError(.truncated, at: 0) }
    guard let type = MessageType(rawValue: first) else { throw WireError(.unknownType(first), at: 0) }
    var reader = MessagePackReader(bytes, from: 1)
    switch type {
    case .ping: return .ping(try reader.ping())
    case .ack: return .ack(try reader.ack())
    case .user: return .user(try reader.userMessage())
    case .error: return .error(try reader.errorText())
    case .pushPull:
      partialPushPull = try readHeader(&reader)
      position = reader.position
      return try readMembers(bytes)
    case .compress:
      guard !isDecompressed else { throw WireError(.tooDeep, at: 0) }
      let decompressed = try reader.decompressedBody(limit: Swim.Limits.maxDecompressedStreamBytes)
      isDecompressed = true
      return try read(decompressed)
    case .indirectPing, .nack, .suspect, .alive, .dead, .compound, .encrypt, .checksum, .label:
      throw WireError(.misplacedType(first), at: 0)
    }
  }

  private func readHeader(_ reader: inout MessagePackReader) throws(WireError) -> PartialPushPull {
    var header = PartialPushPull()
    try reader.fields(["Nodes", "UserStateLen", "Join"]) { (reader, field) throws(WireError) in
      switch field {
      case 0: header.stateCount = try reader.count(upTo: Swim.Limits.maxPushPullStates)
      case 1: header.userStateBytes = try reader.count(upTo: Swim.Limits.maxUserBytes)
      default: header.isJoin = try reader.bool()
      }
    }
    return header
  }

  private mutating func readMembers(_ bytes: [UInt8]) throws(WireError) -> StreamMessage {
    while let count = partialPushPull?.stateCount, let read = partialPushPull?.readCount, read < count {
      var reader = MessagePackReader(bytes, from: position)
      switch try reader.pushPullState() {
      case .success(let state): partialPushPull?.states.append(state)
      case .failure(let error):
        if partialPushPull?.skipped == nil {
          partialPushPull?.skipped = SkippedMembers(firstError: error)
        } else {
          partialPushPull?.skipped?.incrementCount()
        }
      }
      position = reader.position
    }
    guard let partialPushPull else { preconditionFailure("members are read before their header") }
    var reader = MessagePackReader(bytes, from: position)
    let userState = try reader.rawBytes(partialPushPull.userStateBytes)
    return .pushPull(PushPull(isJoin: partialPushPull.isJoin, states: partialPushPull.states, userState: userState))
  }
}

extension MessagePackReader {
  fileprivate mutating func userMessage() throws(WireError) -> [UInt8] {
    var count = 0
    try fields(["UserMsgLen"]) { (reader, _) throws(WireError) in
      count = try reader.count(upTo: Swim.Limits.maxUserBytes)
    }
    return try rawBytes(count)
  }

  fileprivate mutating func errorText() throws(WireError) -> String {
    var text = ""
    try fields(["Error"]) { (reader, _) throws(WireError) in text = try reader.text() }
    return text
  }
}
