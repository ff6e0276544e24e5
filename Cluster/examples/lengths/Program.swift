import Foundation
import Ignareo

/// A node and a client that share one task definition. With `ignareo up` running:
///
///     gossip=$(ignareo nodes --role coordinator | awk 'END { print $5 }')
///     swift run LengthsExample node --join "$gossip" --http 127.0.0.1:0 --gossip 127.0.0.1:0
///     swift run LengthsExample measure http://example.net/ http://example.org/
///
/// For another cluster, the client reads `IGNAREO_COORDINATOR` and `IGNAREO_SECURE`.
@main enum Program {
  static func main() async {
    let operands = Array(CommandLine.arguments.dropFirst(2))
    do {
      switch CommandLine.arguments.dropFirst().first {
      case "node": try await runNode(flags: operands)
      case "measure": exit(try await measure(operands) ? 0 : 1)
      default: fail("usage: LengthsExample node [FLAG…] | measure URL…")
      }
    } catch { fail("\(error)") }
  }

  private static func runNode(flags: [String]) async throws {
    var tasks = TaskTypes.builtIn
    tasks.register(length) { page, context in try await context.session().get(page.url).checked().text.count }
    try await Node.main(tasks, arguments: flags)
  }

  /// Prints each page's length as soon as it is known, and returns whether all pages could be read.
  private static func measure(_ urls: [String]) async throws -> Bool {
    let batch = try await Cluster().submit(length, urls.map(Page.init), attempts: 3, limit: "5/s")
    for try await result in batch.results {
      do { print(urls[result.index], try result.value) } catch { print(urls[result.index], error) }
    }
    return try await batch.status().ok == urls.count
  }

  private static func fail(_ message: String) -> Never {
    FileHandle.standardError.write(Data("\(message)\n".utf8))
    exit(1)
  }
}
