/// The request header that supplies a default name for a batch submitted without one, in percent-encoded UTF-8.
///
/// Unlike `?name=`, it is not covered by the idempotency key, and an older coordinator ignores it.
package enum DefaultBatchName {
  package static let header = "Ignareo-Default-Name"
}
