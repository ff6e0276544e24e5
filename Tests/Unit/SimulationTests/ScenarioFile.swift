import Foundation
import Simulation
import Testing

/// A file in `Tests/Simulation/Scenarios`. It contains a scenario, optionally followed by a line `----` and the record
/// (the output that the run must produce).
struct ScenarioFile: CustomTestStringConvertible, Sendable {
  let name: String
  let text: String
  /// The expected output. Nil if only the simulation's checkers and the scenario's own expectations apply.
  let record: [String]?
  private let url: URL

  var testDescription: String { name }

  private static let separator = "\n----\n"

  init(_ url: URL) throws {
    self.url = url
    name = url.deletingPathExtension().lastPathComponent
    let contents = try String(contentsOf: url, encoding: .utf8)
    guard let found = contents.range(of: Self.separator) else {
      text = contents
      record = nil
      return
    }
    text = String(contents[..<found.lowerBound])
    record = contents[found.upperBound...].split(separator: "\n").map(String.init)
  }

  var scenario: Scenario {
    get throws {
      var scenario = try Scenario(name: name, text: text)
      scenario.origin = .file("Tests/Simulation/Scenarios/\(name).txt")
      return scenario
    }
  }

  /// Whether tests overwrite the files' records. Use this after an intended change of behavior, and review the diff
  /// before committing.
  static let rewrites = ProcessInfo.processInfo.environment["REWRITE_SCENARIOS"] == "1"

  func rewrite(_ record: [String]) throws {
    let contents = text + Self.separator + record.joined(separator: "\n") + "\n"
    try contents.write(to: url, atomically: true, encoding: .utf8)
  }

  static let all: [ScenarioFile] = {
    let directory = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
      .deletingLastPathComponent().appendingPathComponent("Simulation/Scenarios")
    let names = try! FileManager.default.contentsOfDirectory(atPath: directory.path).filter { $0.hasSuffix(".txt") }
    return names.sorted().map { try! ScenarioFile(directory.appendingPathComponent($0)) }
  }()
}
