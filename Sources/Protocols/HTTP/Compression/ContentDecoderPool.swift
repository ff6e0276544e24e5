/// A pool of idle `ContentDecoder`s. Reusing them avoids allocating a buffer and Huffman tables for every small
/// response.
///
/// Guarded by: the event loop thread of the client that owns it.
package final class ContentDecoderPool {
  /// The maximum number of idle decoders. Most bodies arrive in a single read, so few decoders are in use at a time.
  private static let maxIdle = 8

  private var idle: [ContentDecoder] = []

  package init() {}

  package func acquire(_ coding: ResponseCoding.Layers) -> ContentDecoder {
    guard let decoder = idle.popLast() else { return ContentDecoder(coding) }
    decoder.begin(coding)
    return decoder
  }

  /// Returns a decoder to the pool after its response has completed or failed.
  package func release(_ decoder: ContentDecoder) {
    // A decoder that is released from within its own output callback is still running, so it cannot be reused. It is
    // freed when that call ends.
    if !decoder.isBusy, idle.count < Self.maxIdle { idle.append(decoder) }
  }
}
