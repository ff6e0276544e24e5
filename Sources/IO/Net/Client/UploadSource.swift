/// A request body that is read on demand. It is read again from the start if a redirect, a Digest authentication
/// challenge or a retry requires resending the request.
package protocol UploadSource: AnyObject {
  var byteCount: Int { get }
  /// The parts of the body that are in memory rather than in a file. Before a redirect to another origin is followed,
  /// they are searched for credentials, which that origin must not receive.
  var inlineBytes: [UInt8] { get }

  /// Reads the block at `offset`. Calls `completion` asynchronously on the client's event loop, with at least one byte,
  /// or with nil to fail the request.
  func read(at offset: Int, completion: @escaping ([UInt8]?) -> Void)
}
