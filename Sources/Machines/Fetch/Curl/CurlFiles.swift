import JSON

/// The files that curl options name.
package struct CurlFiles {
  /// Those that tasks upload.
  package private(set) var paths: [OptionText] = []
  /// The paths of files that every row sends as its body, or as a text or JSON part.
  package private(set) var constantBodies: [String] = []
  /// Reads a file whose content becomes part of the template.
  let contents: (String) throws(CurlError) -> [UInt8]
  private let store: String?

  /// - Parameter store: the readable store that has the uploads, if there is one.
  package init(store: String?, contents: @escaping (String) throws(CurlError) -> [UInt8]) {
    (self.store, self.contents) = (store, contents)
  }

  /// - Returns: a `StoredFile`.
  mutating func upload(_ path: OptionText, isBody: Bool = false) throws(CurlError) -> JSONValue {
    guard !["", "-", "."].contains(path.text) else {
      throw CurlError("an upload needs a file name; standard input cannot be sent again")
    }
    guard let store else {
      throw CurlError("an upload on a cluster needs --read-store NAME, which nodes declare with --read-store NAME=DIR")
    }
    paths.append(path)
    if isBody, !path.hasPlaceholders { constantBodies.append(path.literalPrefix) }
    return .object {
      $0.member("store", store)
      $0.member("path", path.text)
    }
  }
}
