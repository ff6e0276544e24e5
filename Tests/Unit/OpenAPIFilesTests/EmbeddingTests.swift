import Foundation
import OpenAPIFiles
import Testing

@Suite struct EmbeddingTests {
  private static let directory = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
    .deletingLastPathComponent().deletingLastPathComponent().appending(path: "Sources/IO/OpenAPIFiles")

  @Test("every JSON file in the target's directory is embedded unchanged")
  func embedded() throws {
    var embedded: [String: String] = [:]
    var index = 0
    while case let file = openapi_file(index), let path = file.path {
      embedded[String(cString: path)] = String(cString: file.json)
      index += 1
    }
    let paths = try FileManager.default.subpathsOfDirectory(atPath: Self.directory.path)
    let files = paths.filter { $0.hasSuffix(".json") }
    #expect(embedded.keys.sorted() == files.sorted(), "list each file in OpenAPIFiles.c")
    for path in files {
      let text = try String(contentsOf: Self.directory.appending(path: path), encoding: .utf8)
      let isCurrent = embedded[path] == text
      #expect(isCurrent, "\(path) differs from its embedded copy")
    }
  }
}
