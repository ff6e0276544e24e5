internal import JSON

/// What people read of each argument, in its schema and on the page that `ignareo help tasks http` shows.
extension HTTPArguments {
  /// - Returns: a sentence, and a value as it may stand in a task.
  static func prose(of name: Name) -> (description: String, example: String) {
    switch name {
    case .url: ("where the request goes, http:// or https://", #""https://shop.example/items/42""#)
    case .method: ("any HTTP method but CONNECT", #""POST""#)
    case .query:
      ("added to the URL's own query, encoded; a list gives its name several times", #"{"q":"tea & milk","page":2}"#)
    case .headers: ("header fields; a list sends one several times", #"{"Accept-Language":"de"}"#)
    case .auth:
      (
        "basic or digest with user and password, bearer with a token, or oauth2 with client credentials",
        #"{"basic":["ann","secret"]}"#
      )
    case .body: ("the request's body as text", #""sku=42""#)
    case .bodyBase64: ("the body's bytes as Base64", #""iVBORw0KGgo=""#)
    case .json: ("a body of JSON, with its Content-Type", #"{"sku":"42"}"#)
    case .form: ("a body as an HTML form sends it", #"{"user":"ann","remember":true}"#)
    case .files:
      ("files as an HTML form uploads them, beside form", #"[{"name":"note","filename":"a.txt","text":"hello"}]"#)
    case .timeout:
      (
        "a limit from having a connection to the last byte, with all redirects; the task's own timeout_s holds too",
        "10"
      )
    case .followRedirects: ("whether an answer that points elsewhere is followed", "false")
    case .maxRedirects: ("how many in a row are followed", "3")
    case .maxBodyBytes: ("a larger body, once it is unpacked, fails the task with too_large", "10485760")
    case .proxy: ("a proxy for this request: http, https, socks4a or socks5h", #""socks5h://proxy.example:1080""#)
    case .verifyTLS: ("false takes any certificate: then anyone can pass for the host", "false")
    case .authorities:
      (
        "certificates of your own authorities in place of the system's: the PEM text itself, no file's name",
        #""-----BEGIN CERTIFICATE-----\n…""#
      )
    case .clientCertificate:
      ("this side's certificate and then its private key, as PEM text", #""-----BEGIN CERTIFICATE-----\n…""#)
    case .httpVersion: ("1.1, or 2 where the server speaks it", #""2""#)
    case .expectStatus:
      ("the statuses of a task that is ok; any other fails it with http_status", #"["200-299",404]"#)
    case .want:
      (
        "what the value holds beside url and http_version; without body it takes less room",
        #"["status","headers","json"]"#
      )
    case .save:
      (
        "streams the body to a file in a node's store; a path that ends in / takes the name from the URL",
        #"{"store":"images","path":"cats/"}"#
      )
    case .crawl:
      (
        "follows links, each as a task of the same batch; the tasks that it adds have a list here",
        #"{"within":["/docs/"],"depth":3}"#
      )
    case .next:
      (
        "adds the task for the next page: by link, a URL's JSON pointer, cursor=/meta/cursor or page=+1",
        #""cursor=/meta/cursor""#
      )
    case .extract:
      (
        "fields of the value by CSS selector, instead of the body; a name that ends in [] lists all matches",
        #"{"title":"h1::text","links[]":"a::attr(href)"}"#
      )
    }
  }
}
