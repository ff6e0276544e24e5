/// A request body that `HTTPClient` reads on demand, such as a file to upload. It is read again from the start if a
/// redirect, a Digest authentication challenge or a retry requires resending the request.
package protocol UploadSource: AnyObject {
  var byteCount: Int { get }
  /// The parts of the body that are in memory rather than in a file. Before the client resends the body to another
  /// origin after a redirect, it searches these bytes for credentials. If it finds any, the request fails.
  var inlineBytes: [UInt8] { get }

  /// Reads a chunk of the body, starting at the byte `offset`. The implementation must call `completion` asynchronously
  /// on the client's event loop. It passes at least one byte, or nil to fail the request.
  func read(at offset: Int, completion: @escaping ([UInt8]?) -> Void)
}
