/// The release of this program, as `ignareo version` and `/nodes` report it.
package enum Release {
  package static let version = "0.6.0"
}
