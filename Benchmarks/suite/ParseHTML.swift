import Glibc

/// Our side of Benchmarks/peers/parse_html.py, with the same input and output. crawl.py compiles it with
/// Sources/Formats/HTML.
@main
struct ParseHTML {
  static func main() throws {
    let selectors = try CommandLine.arguments.dropFirst().map { try Selector($0) }
    var pages: [[UInt8]] = []
    while let path = readLine() { pages.append(contents(of: path)) }
    let start = clock()
    var (passes, count) = (0, 0)
    while clock() - start < CLOCKS_PER_SEC {
      count = pages.reduce(0) { $0 + (selectors.isEmpty ? PageLinks($1).links.count : matches(of: selectors, in: $1)) }
      passes += 1
    }
    print(#"{"count":\#(count),"seconds":\#(Double(clock() - start) / Double(CLOCKS_PER_SEC * passes))}"#)
  }

  private static func matches(of selectors: [Selector], in page: [UInt8]) -> Int {
    let document = HTMLDocument(page)
    var work = Int.max
    return selectors.reduce(0) { $0 + ($1.values(in: document, limit: .max, work: &work)?.count ?? 0) }
  }

  private static func contents(of path: String) -> [UInt8] {
    guard let file = fopen(path, "r") else { fatalError("cannot open \(path)") }
    defer { fclose(file) }
    var (bytes, piece) = ([UInt8](), [UInt8](repeating: 0, count: 1 << 16))
    while case let count = fread(&piece, 1, piece.count, file), count > 0 { bytes += piece[..<count] }
    return bytes
  }
}
