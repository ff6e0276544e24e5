import JSON

/// The files that curl options refer to. A curl command becomes a task template, which is filled in once for each row
/// of the input file.
package struct CurlFiles {
  /// A file that every row sends as its body, or as a text or JSON part.
  package struct ConstantBody: Sendable {
    package let path: String
    /// Whether the file is JSON or XML, judging by its media type or its name.
    package let isData: Bool

    init(_ path: String, type: String?) {
      let essence = (type ?? "").prefix { $0 != ";" && $0 != " " }
      let formats = [essence.split { "/+".contains($0) }.last, path.split(separator: ".").dropFirst().last]
      self.path = path
      isData = formats.contains { ["json", "jsonl", "ndjson", "x-ndjson", "xml"].contains($0?.lowercased()) }
    }
  }

  /// The paths of the files that tasks upload.
  package private(set) var paths: [OptionText] = []
  package private(set) var constantBodies: [ConstantBody] = []
  /// Reads a file whose content becomes part of the template.
  let contents: (String) throws(CurlError) -> [UInt8]
  private let store: String?

  /// - Parameter store: the name of the readable store (a directory that nodes may read) that contains the files to
  ///   upload, if there is one.
  package init(store: String?, contents: @escaping (String) throws(CurlError) -> [UInt8]) {
    self.store = store
    self.contents = contents
  }

  /// - Parameter type: the media type of a body, if one is stated.
  /// - Returns: the JSON of a `StoredFile`, which has the store's name and the path.
  mutating func upload(_ path: OptionText, isBody: Bool = false, type: String? = nil) throws(CurlError) -> JSONValue {
    guard !["", "-", "."].contains(path.text) else {
      throw CurlError("an upload needs a file name; standard input cannot be sent again")
    }
    guard let store else {
      throw CurlError("an upload on a cluster needs --read-store NAME, which nodes declare with --read-store NAME=DIR")
    }
    paths.append(path)
    if isBody, !path.hasPlaceholders { constantBodies.append(ConstantBody(path.literalPrefix, type: type)) }
    return .object {
      $0.member("store", store)
      $0.member("path", path.text)
    }
  }
}
