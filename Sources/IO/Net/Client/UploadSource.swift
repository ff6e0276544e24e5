/// A request body that is read on demand, and again for a redirect, a digest challenge or a resend.
package protocol UploadSource: AnyObject {
  var byteCount: Int { get }
  /// The parts of the body that are in memory. They are searched for credentials before a redirect is followed.
  var inlineBytes: [UInt8] { get }

  /// Reads the block at `offset`. Calls `completion` asynchronously on the client's event loop, with at least one byte,
  /// or with nil to fail the request.
  func read(at offset: Int, completion: @escaping ([UInt8]?) -> Void)
}
