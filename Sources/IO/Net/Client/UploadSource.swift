/// A request body that is read on demand, and again for a redirect, a digest challenge or a resend.
package protocol UploadSource: AnyObject {
  var byteCount: Int { get }
  /// Its parts that are in memory. A redirect searches them for credentials.
  var inlineBytes: [UInt8] { get }

  /// Calls `completion` in a later job of the client's loop: with at least one byte, or with nil to fail the request.
  func read(at offset: Int, completion: @escaping ([UInt8]?) -> Void)
}
