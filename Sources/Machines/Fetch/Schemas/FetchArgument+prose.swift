/// User documentation for each argument of the `http` task.
extension FetchArgument {
  /// The argument's description and an example value, for the JSON Schema and for `ignareo help tasks http`.
  var prose: (description: String, example: String) {
    switch self {
    case .url: ("the request URL, http:// or https://", #""https://shop.example/items/42""#)
    case .method: ("any HTTP method except CONNECT", #""POST""#)
    case .query:
      ("query parameters, encoded and appended to the URL; a list repeats the name", #"{"q":"tea & milk","page":2}"#)
    case .headers: ("request headers; a list repeats the header", #"{"Accept-Language":"de"}"#)
    case .auth:
      (
        "basic or digest with user and password, bearer with a token, or oauth2 with client credentials",
        #"{"basic":["ann","secret"]}"#
      )
    case .cookies:
      ("a login's cookies, as the text of a curl cookie file; with false, a crawl or a listing keeps none", "false")
    case .body: ("the request body as a string", #""sku=42""#)
    case .bodyBase64: ("the request body as Base64", #""iVBORw0KGgo=""#)
    case .bodyFile: ("streams the request body from a node's readable store", #"{"store":"scans","path":"a.pdf"}"#)
    case .json: ("a JSON body; sets Content-Type", #"{"sku":"42"}"#)
    case .form: ("a URL-encoded form body", #"{"user":"ann","remember":true}"#)
    case .files:
      ("multipart file uploads; can be combined with form", #"[{"name":"note","filename":"a.txt","text":"hello"}]"#)
    case .timeout:
      ("timeout from connection to last byte, including redirects; the task's timeout_s also applies", "10")
    case .followRedirects: ("whether to follow redirects", "false")
    case .maxRedirects: ("maximum number of redirects to follow", "3")
    case .maxBodyBytes: ("maximum decompressed body size; a larger body fails the task with too_large", "10485760")
    case .proxy: ("a proxy for this request: http, https, socks4a or socks5h", #""socks5h://proxy.example:1080""#)
    case .verifyTLS: ("false accepts any certificate, so anyone can impersonate the host", "false")
    case .authorities:
      (
        "CA certificates to trust instead of the system's, as PEM text (not a file name)",
        #""-----BEGIN CERTIFICATE-----\n…""#
      )
    case .clientCertificate:
      ("client certificate followed by its private key, as PEM text (mTLS)", #""-----BEGIN CERTIFICATE-----\n…""#)
    case .httpVersion: ("1.1, or 2 if the server supports it", #""2""#)
    case .expectStatus:
      ("status codes that count as success; any other fails the task with http_status", #"["200-299",404]"#)
    case .ignoreChecks: ("checks that only warn instead of failing the task", #"["login_page"]"#)
    case .okIf: ("what the JSON of a successful response has: POINTER, POINTER=VALUE or !POINTER", #""/status=done""#)
    case .want:
      ("fields to return besides url and http_version; omit body to save space", #"["status","headers","json"]"#)
    case .save:
      (
        "streams the body to a file in a node's store; a path that ends in / takes the name from the URL",
        #"{"store":"images","path":"cats/"}"#
      )
    case .cache: CacheArgument.prose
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
    case .each:
      ("a CSS selector; items in the value has one object for each match, with the fields of extract", #""li.product""#)
    case .markdown:
      ("the page's main content as Markdown, or the elements that a CSS selector matches; save then writes it", "true")
    case .follow: ("with crawl: CSS selectors for the only links to follow", #"["a.next"]"#)
    case .extract:
      (
        "fields of the value by CSS selector, instead of the body; a name that ends in [] lists all matches",
        #"{"title":"h1::text","links[]":"a::attr(href)"}"#
      )
    }
  }
}
