package import HTTP

/// The response headers and escaping shared by all HTML pages that the server renders, such as the dashboard and the
/// login page.
package enum HTMLText {
  /// Returns the headers for an HTML page. The Content Security Policy allows only scripts served by this server. It
  /// forbids embedding the page in a frame, and forbids the page to send requests to other origins.
  ///
  /// - Parameter allowsInlineStyle: true to allow only inline styles, and false to allow only style sheets from this
  ///   server.
  package static func headers(allowsInlineStyle: Bool = false) -> HTTPHeaders {
    let style = allowsInlineStyle ? "'unsafe-inline'" : "'self'"
    return [
      "Content-Type": "text/html; charset=utf-8",
      "Content-Security-Policy":
        "default-src 'none'; script-src 'self'; style-src \(style); connect-src 'self'; img-src 'self' data:; "
        + "base-uri 'none'; form-action 'self'; frame-ancestors 'none'",
      // The stricter `no-referrer` cannot be used: browsers would then submit the page's forms with `Origin: null`,
      // which the server rejects as cross-origin (see `OriginPolicy`).
      "Referrer-Policy": "same-origin",
    ]
  }

  /// Escapes untrusted text for use in HTML content or a quoted attribute value.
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
