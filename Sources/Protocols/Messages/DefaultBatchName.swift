/// The request header that supplies a default name for a batch submitted without one, in percent-encoded UTF-8.
///
/// It differs from the `name` query parameter in two ways: a retry with the same idempotency key may send a different
/// value, and an older coordinator ignores it.
package enum DefaultBatchName {
  package static let header = "Ignareo-Default-Name"
}
