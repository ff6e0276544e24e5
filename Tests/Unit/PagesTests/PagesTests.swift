import Foundation
import Pages
import Testing

/// Checks the dashboard's HTML, CSS and JavaScript files, which no compiler checks.
@Suite struct PagesTests {
  private static let directory = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
    .deletingLastPathComponent().deletingLastPathComponent().appending(path: "Sources/Members/Pages/Files")

  private let files: [String: Data]

  init() throws {
    let names = try FileManager.default.contentsOfDirectory(atPath: Self.directory.path)
    files = try Dictionary(
      uniqueKeysWithValues: names.map { ($0, try Data(contentsOf: Self.directory.appending(path: $0))) })
  }

  private func lines(_ ending: String) -> [(file: String, text: String)] {
    files.filter { $0.key.hasSuffix(ending) }.flatMap { name, data in
      String(decoding: data, as: UTF8.self).split(separator: "\n", omittingEmptySubsequences: false)
        .map { (name, String($0)) }
    }
  }

  @Test("every file in the directory is embedded in the executable unchanged")
  func embedded() {
    var found: [String: Data] = [:]
    var index = 0
    while case let file = page_file(index), let name = file.name {
      found[String(cString: name)] = Data(bytes: file.bytes, count: file.count)
      index += 1
    }
    #expect(found == files, "name each file in Pages.c, and build again")
  }

  @Test("files and lines have a readable length")
  func lengths() {
    for (name, data) in files {
      let lines = String(decoding: data, as: UTF8.self).split(separator: "\n", omittingEmptySubsequences: false)
      #expect(lines.count <= 401, "\(name)")
      for line in lines { #expect(line.count <= 120, "\(name): \(line)") }
    }
  }

  @Test("the page has no inline scripts, styles or event handlers, which its Content-Security-Policy forbids")
  func contentSecurity() throws {
    let page = String(decoding: try #require(files["index.html"]), as: UTF8.self)
    #expect(page.ranges(of: "<script").count == page.ranges(of: "<script type=\"module\" src=\"/assets/").count)
    for part in ["<style", "style=", "onclick", "onload", "javascript:"] { #expect(!page.contains(part)) }
    for (file, line) in lines(".js") {
      for part in ["innerHTML", "insertAdjacentHTML", "document.write", "eval(", "setAttribute(\"style\""] {
        #expect(!line.contains(part), "\(file): \(line)")
      }
    }
  }

  @Test("nothing is loaded from another origin, and every imported file exists")
  func imports() throws {
    let page = String(decoding: try #require(files["index.html"]), as: UTF8.self)
    for (file, line) in lines(".js") where line.hasPrefix("import ") || line.contains(" from \"") {
      guard let name = line.split(separator: "\"").dropFirst().first else { continue }
      #expect(line.hasPrefix("import ") && name.hasPrefix("./"), "\(file): an import stands on one line: \(line)")
      #expect(files[String(name.dropFirst(2))] != nil, "\(file): \(line)")
      // Without a preload, the browser discovers the module only after it has loaded the importing file.
      #expect(page.contains("modulepreload\" href=\"/assets/\(name.dropFirst(2))"), "index.html: \(name)")
    }
    for (file, line) in lines(".css") { #expect(!line.contains("@import") && !line.contains("//"), "\(file): \(line)") }
  }

  @Test("no two scripts of the report declare the same top-level name")
  func names() {
    let notInReport: Set = [
      "access.js", "app.js", "batch.js", "batches.js", "batchtable.js", "cells.js", "expiry.js", "hosts.js", "input.js",
      "lines.js", "queue.js", "queues.js", "storage.js",
      "live.js", "nodes.js", "overview.js", "paging.js", "problems.js", "results.js", "submit.js", "task.js",
    ]
    let words = [
      "const ", "let ", "function ", "async function ", "export const ", "export function ", "export async function ",
    ]
    var owners: [String: String] = [:]
    for (file, line) in lines(".js") where !notInReport.contains(file) {
      guard let word = words.first(where: line.hasPrefix) else { continue }
      let name = String(line.dropFirst(word.count).prefix { $0.isLetter || $0.isNumber })
      guard !name.isEmpty else { continue }
      #expect(owners[name] == nil, "\(name) stands in \(file) and in \(owners[name] ?? "")")
      owners[name] = file
    }
  }
}
