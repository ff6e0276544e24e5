import Foundation
import JSON
import Testing

@testable import Fetch

@Suite struct FetchArgumentTests {
  private func file(_ path: String) throws -> String {
    let root = (0..<4).reduce(URL(filePath: #filePath)) { url, _ in url.deletingLastPathComponent() }
    return try String(contentsOf: root.appending(path: path), encoding: .utf8)
  }

  /// The fetch compiler and the schema switch exhaustively over `FetchArgument`, so Swift already checks that they
  /// handle every case. Only the table needs a test.
  @Test func theTableHasOneRowForEachArgumentOfTheCompiler() throws {
    try #require(FetchArgument.table.map(\.argument) == FetchArgument.allCases)
    let arguments = JSONValue.object { for name in FetchArgument.names { $0.member(name, true) } }
    #expect(arguments.members?.compactMap { FetchArgument($0.key) } == FetchArgument.allCases)
  }

  @Test func theOpenAPIDescriptionHasTheArgumentsOfTheTable() throws {
    try #require(FetchArgument.table.count == FetchArgument.allCases.count)
    #expect(FetchSchema.value["properties"]?.members?.map(\.key.string) == FetchArgument.names)
  }

  @Test func theManualNamesEachArgument() throws {
    let manual = try file("Cluster/docs/reference/http.md")
    #expect(FetchArgument.names.filter { !manual.contains("`\($0)`") } == [])
  }
}
