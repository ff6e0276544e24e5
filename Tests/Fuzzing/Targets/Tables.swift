import JSON
import Tables

/// Fuzzes the conversion of users' input files, such as CSV, to tasks. The output must be one JSON value per line, and
/// must not depend on how the file is chunked.
///
/// The input's first byte selects the file's name, its format and the conversion options.
func fuzzTables(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
  let bytes = input(start, count)
  guard let choice = bytes.first else { return 0 }
  let file = Array(bytes.dropFirst())
  var options = TaskMaker.Options()
  options.format = FileFormat.allCases[Int(choice & 0xf) % FileFormat.allCases.count]
  options.makesItems = choice & 0x10 != 0
  if !options.makesItems, choice & 0x20 != 0 { options.template = choice & 0x40 == 0 ? byName : byColumnNumber }
  // The low four bits have more values than there are formats, so the higher values enable additional options.
  if choice & 0xf >= 6, !options.makesItems {
    options.skipsInvalid = true
    options.keepsColumns = true
    options.digestsRows = true
    if choice & 0x60 == 0x40 { options.template = typed }
    options.defaults = try! JSONValue.parse(#"{"attempts":2,"args":{"headers":{"A":"b"}}}"#)
  }
  let name = choice & 0x80 == 0 ? "file" : "file.csv"
  let whole = convert(of: file, options, name, chunkSize: max(1, file.count))
  require(convert(of: file, options, name, chunkSize: 1) == whole, "bytes one by one make something else")
  require(convert(of: file, options, name, chunkSize: 7) == whole, "pieces make something else")
  return 0
}

private let byName = template(
  #"{"task":"http","args":{"url":"{{url}}","json":["{{a|number}}","{{b|trim}} {{b|url}}"]}}"#)
private let typed = template(#"{"task":"http","args":{"url":"http://a/{{1}}","json":["{{2|json}}","{{2}}"]}}"#)
private let byColumnNumber = template(
  #"{"task":"flow","args":{"steps":[{"get":"{{1}}?q={{2}}","headers":{"Cookie":"a={{2}}"},"#
    + #""form":{"m":"[\"{{2}}\"]"}}],"return":"{{x}}"}}"#)

private func template(_ text: String) -> RowTemplate { try! RowTemplate(try! JSONValue.parse(text)) }

private enum Conversion: Equatable {
  case lines([UInt8])
  case rejected(String)
}

private func convert(of file: [UInt8], _ options: TaskMaker.Options, _ name: String, chunkSize: Int) -> Conversion {
  do throws(TableError) {
    var maker = try TaskMaker(options, name: name, head: file[...], isWholeFile: true)
    var out: [UInt8] = []
    for start in stride(from: 0, to: file.count, by: chunkSize) {
      maker.append(Array(file[start..<min(start + chunkSize, file.count)]))
      while let piece = try maker.next() { out += piece }
    }
    maker.end()
    while let piece = try maker.next() { out += piece }
    if !maker.returnsRawJSON {
      let lines = out.split(separator: 0x0a)
      require(lines.count == maker.count, "\(maker.count) tasks on \(lines.count) lines")
      for line in lines { require((try? JSONValue.parse(line)) != nil, "a line that is no JSON") }
    }
    return .lines(out)
  } catch {
    require(!error.text.isEmpty && !error.text.contains("\n"), "an error that is no line: \(error.text)")
    return .rejected(error.text)
  }
}
