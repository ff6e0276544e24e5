/// The version of this program, as reported by `ignareo version` and `/nodes`.
package enum Release {
  package static let version = "0.7.0"
}
