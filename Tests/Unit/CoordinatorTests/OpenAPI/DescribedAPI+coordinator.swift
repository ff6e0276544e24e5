import Contract
import JSON
import Net

@testable import Coordinator

extension DescribedAPI {
  static let coordinator = DescribedAPI(try! JSONValue.parse(CoordinatorDescription.json()))

  /// Returns the ways in which a response and its request violate the OpenAPI description.
  ///
  /// - Parameter body: the request's body.
  func faults(
    of response: HTTPClientResponse, to method: String, _ path: String, _ body: [UInt8] = [], as type: String? = nil
  ) -> [String] {
    let recorded = Response(
      method: method, path: path, status: response.status, headers: response.headers, body: response.body)
    return violations(of: recorded) + faults(inRequest: body, as: type, of: recorded)
  }
}
