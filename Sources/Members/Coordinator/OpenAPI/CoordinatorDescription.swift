import Messages
import Net

/// A coordinator's `GET /openapi.json`.
enum CoordinatorDescription {
  static func json() -> [UInt8] {
    OpenAPIDocument(role: "coordinator", version: Release.version).json(
      routes: CoordinatorRoute.Template.allCases.map { OpenAPIDocument.Route(path: $0.path, methods: $0.methods) })
  }
}
