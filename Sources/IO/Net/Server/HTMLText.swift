package import HTTP

/// What every page for people has in common.
package enum HTMLText {
  /// A page runs no script but this server's own files, is shown in nobody's frame, and asks nobody else.
  ///
  /// - Parameter allowsOwnStyle: the style stands in the page itself.
  package static func headers(allowsOwnStyle: Bool = false) -> HTTPHeaders {
    let style = allowsOwnStyle ? "'unsafe-inline'" : "'self'"
    return [
      "Content-Type": "text/html; charset=utf-8",
      "Content-Security-Policy":
        "default-src 'none'; script-src 'self'; style-src \(style); connect-src 'self'; img-src 'self' data:; "
        + "base-uri 'none'; form-action 'self'; frame-ancestors 'none'",
      // Without any, browsers send a form as if it came from nowhere, which `PageOrigin` refuses.
      "Referrer-Policy": "same-origin",
    ]
  }

  /// Names and tags are others' own words.
  package static func escaped(_ text: String) -> String {
    var result = ""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "&": result += "&amp;"
      case "<": result += "&lt;"
      case ">": result += "&gt;"
      case "\"": result += "&quot;"
      case "'": result += "&#39;"
      default: result.unicodeScalars.append(scalar)
      }
    }
    return result
  }
}
