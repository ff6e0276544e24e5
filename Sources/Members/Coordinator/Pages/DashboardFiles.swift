import Net
import Pages

/// The dashboard's files, which are inside the program.
enum DashboardFiles {
  /// Every page is this one: it shows the view of its URL.
  ///
  /// - Parameters:
  ///   - path: of the request. Links to assets are made relative to it, so that they work under a proxy's sub-path.
  ///   - caller: the page shows only the buttons that this role may use; nil on an unauthenticated cluster.
  static func page(at path: String = "/", for caller: Caller? = nil) -> [UInt8] {
    let root = String(repeating: "../", count: path.utf8.dropFirst().count { $0 == UInt8(ascii: "/") })
    let account = caller.map { #" data-caller="\#(HTMLText.escaped($0.name))" data-role="\#($0.role.rawValue)""# }
    return (files["index.html"] ?? [])
      .replacing("\"/assets/".utf8, with: "\"\(root)assets/".utf8)
      .replacing("<body>".utf8, with: "<body\(account ?? "")>".utf8)
  }

  /// A style sheet, a script or a picture; nil for a name that there is not.
  static func asset(_ name: String) -> (type: String, bytes: [UInt8])? {
    guard let ending = name.split(separator: ".").last.map(String.init), let type = types[ending],
      let bytes = files[name]
    else { return nil }
    return (type, bytes)
  }

  /// A batch as one file that opens without a server.
  /// - Parameter data: `{"at":TIME,"batch":…,"errors":…,"activity":…,"examples":{"INDEX":TASK}}`, the answers of the
  ///   API as they are. All but `batch` may be missing; `examples` are the tasks that `errors` names first.
  static func report(_ data: [UInt8]) -> [UInt8] {
    var page = Array(reportHead.utf8)
    for name in ["style.css", "parts.css", "batch.css"] { page += files[name] ?? [] }
    page += Array("</style>\n<script type=\"application/json\" id=\"data\">".utf8)
    // Only strings have this sign in JSON, and nothing else could end the element.
    for byte in data { if byte == UInt8(ascii: "<") { page += Array("\\u003c".utf8) } else { page.append(byte) } }
    page += Array("</script>\n<script type=\"module\">\n".utf8)
    for name in reportScripts { page += joined(files[name] ?? []) }
    return page + Array("</script>\n</head>\n<body></body>\n</html>\n".utf8)
  }

  /// What report.js needs, each file behind those that it imports.
  static let reportScripts = [
    "problemtexts.js", "queuetexts.js", "texts.js", "dom.js", "format.js", "api.js", "dialog.js", "sum.js",
    "canvas.js", "names.js", "heat.js", "failures.js", "waits.js", "details.js", "report.js",
  ]

  private static let reportHead = """
    <!doctype html>
    <html lang="en">
    <head>
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <title>Ignareo</title>
    <style>

    """

  /// A module as a part of one larger script: a page from a disk may load no other file.
  private static func joined(_ module: [UInt8]) -> [UInt8] {
    let (taken, shared) = (Array("import ".utf8), Array("export ".utf8))
    var script: [UInt8] = []
    script.reserveCapacity(module.count)
    for line in module.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false) {
      if line.starts(with: taken) { continue }
      script += line.starts(with: shared) ? line.dropFirst(shared.count) : line
      script.append(UInt8(ascii: "\n"))
    }
    return script
  }

  private static let types = [
    "css": "text/css; charset=utf-8", "js": "text/javascript; charset=utf-8", "svg": "image/svg+xml",
  ]

  private static let files: [String: [UInt8]] = {
    var files: [String: [UInt8]] = [:]
    var place = 0
    while true {
      let file = page_file(place)
      guard let name = file.name else { return files }
      // Safe: both pointers are to constants of the program, and `count` is the size of the array behind `bytes`.
      files[String(cString: name)] = Array(UnsafeBufferPointer(start: file.bytes, count: file.count))
      place += 1
    }
  }()
}
