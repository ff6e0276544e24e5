import Messages
import Net

/// The OpenAPI document that a coordinator serves at `GET /openapi.json`.
enum CoordinatorDescription {
  static func json() -> [UInt8] {
    OpenAPIDocument(role: "coordinator", version: Release.version).json(routes: CoordinatorRoute.Template.allCases)
  }
}
