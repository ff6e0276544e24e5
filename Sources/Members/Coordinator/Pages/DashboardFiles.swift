import Net
import Pages

/// The web dashboard's static files, which are embedded in the executable.
enum DashboardFiles {
  /// The HTML of the dashboard. The same page serves every URL, and its script shows the view for that URL.
  ///
  /// - Parameters:
  ///   - path: the request's path. Links to assets are made relative to it, so that they work under a proxy's sub-path.
  ///   - caller: the authenticated user, whose role determines which buttons the page shows; nil on an unauthenticated
  ///     cluster.
  static func page(at path: String = "/", for caller: Caller? = nil) -> [UInt8] {
    // One "../" for each slash after the leading one.
    let root = String(repeating: "../", count: path.utf8.dropFirst().count { $0 == UInt8(ascii: "/") })
    let account = caller.map { #" data-caller="\#(HTMLText.escaped($0.name))" data-role="\#($0.role.rawValue)""# }
    return (files["index.html"] ?? [])
      .replacing("\"/assets/".utf8, with: "\"\(root)assets/".utf8)
      .replacing("<body>".utf8, with: "<body\(account ?? "")>".utf8)
  }

  /// Returns a style sheet, script or image with its content type, or nil if there is no such asset.
  static func asset(_ name: String) -> (type: String, bytes: [UInt8])? {
    guard let fileExtension = name.split(separator: ".").last.map(String.init), let type = types[fileExtension],
      let bytes = files[name]
    else { return nil }
    return (type, bytes)
  }

  /// Builds a report on a batch as a single HTML file that opens without a server.
  ///
  /// - Parameter data: unmodified API responses, as
  ///   `{"at":TIME,"batch":…,"errors":…,"activity":…,"examples":{"INDEX":TASK}}`. Only `batch` is required.
  ///   `examples` holds the first tasks that `errors` lists.
  static func report(_ data: [UInt8]) -> [UInt8] {
    var page = Array(reportHead.utf8)
    for name in ["style.css", "parts.css", "batch.css"] { page += files[name] ?? [] }
    page += Array("</style>\n<script type=\"application/json\" id=\"data\">".utf8)
    // Escape `<`, the only character that could end the script element. In JSON it occurs only inside strings.
    for byte in data { if byte == UInt8(ascii: "<") { page += Array("\\u003c".utf8) } else { page.append(byte) } }
    page += Array("</script>\n<script type=\"module\">\n".utf8)
    for name in reportScripts { page += inlined(files[name] ?? []) }
    return page + Array("</script>\n</head>\n<body></body>\n</html>\n".utf8)
  }

  /// report.js and its dependencies. Each file comes after the files that it imports.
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

  /// Strips a module's `import` lines and `export` keywords, so that modules can be concatenated into one script. A
  /// page that is opened from disk is not allowed to load other modules.
  private static func inlined(_ module: [UInt8]) -> [UInt8] {
    let importPrefix = Array("import ".utf8)
    let exportPrefix = Array("export ".utf8)
    var script: [UInt8] = []
    script.reserveCapacity(module.count)
    for line in module.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false) {
      if line.starts(with: importPrefix) { continue }
      script += line.starts(with: exportPrefix) ? line.dropFirst(exportPrefix.count) : line
      script.append(UInt8(ascii: "\n"))
    }
    return script
  }

  private static let types = [
    "css": "text/css; charset=utf-8", "js": "text/javascript; charset=utf-8", "svg": "image/svg+xml",
  ]

  /// The embedded files by name. The C function `page_file` returns them by index, and a nil name after the last one.
  private static let files: [String: [UInt8]] = {
    var files: [String: [UInt8]] = [:]
    var index = 0
    while true {
      let file = page_file(index)
      guard let name = file.name else { return files }
      // Safe: both pointers are to constants of the program, and `count` is the size of the array behind `bytes`.
      files[String(cString: name)] = Array(UnsafeBufferPointer(start: file.bytes, count: file.count))
      index += 1
    }
  }()
}
