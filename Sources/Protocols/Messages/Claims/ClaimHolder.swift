package import HTTP
import JSON

/// The process that a node obeys, among all coordinators with one identity.
package struct ClaimHolder: Sendable, Equatable {
  package let epoch: Int
  /// Nil if the coordinator or the node is of a released version.
  package let token: UInt64?

  package init(epoch: Int, token: UInt64?) { (self.epoch, self.token) = (epoch, token) }

  /// The holder that a node names when it refuses a coordinator; nil for any other response.
  package init?(status: Int, headers: HTTPHeaders, body: [UInt8]) {
    guard status == 409 else { return nil }
    let detail = (try? JSONValue.parse(body))?["detail"]?.string
    guard let epoch = ShardAnswerField.epoch(headers, detail: detail) else { return nil }
    self.init(epoch: epoch, token: headers[ShardAnswerField.term].flatMap { UInt64($0, radix: 16) })
  }
}
