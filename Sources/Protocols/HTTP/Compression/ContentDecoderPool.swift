/// A pool of idle `ContentDecoder`s. Reusing them avoids allocating a buffer and Huffman tables for every small
/// response.
///
/// Guarded by: confinement to the event loop thread of the HTTP client that owns the pool.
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
    // If this is called from the decoder's own output callback, the decoder is still running (`isBusy`) and cannot be
    // reused. It is left out of the pool and is freed once it stops running.
    if !decoder.isBusy, idle.count < Self.maxIdle { idle.append(decoder) }
  }
}
