/// Decoders between two answers, so that a small page costs neither their memory nor their tables anew.
///
/// Guarded by: the loop's thread of the client that has it.
package final class ContentDecoderPool {
  /// Most pages come whole in one piece, so that few are in use at a time.
  private static let most = 8

  private var idle: [ContentDecoder] = []

  package init() {}

  package func take(_ coding: AnswerCoding.Layers) -> ContentDecoder {
    guard let decoder = idle.popLast() else { return ContentDecoder(coding) }
    decoder.begin(coding)
    return decoder
  }

  /// The answer is over, whether well or not.
  package func giveBack(_ decoder: ContentDecoder) {
    // One that is on the stack ends with its call.
    if !decoder.isBusy, idle.count < Self.most { idle.append(decoder) }
  }
}
