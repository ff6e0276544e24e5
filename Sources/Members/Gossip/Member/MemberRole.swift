/// The role of an Ignareo process in the cluster.
///
/// - `node`: runs tasks (units of work, such as fetching a URL).
/// - `coordinator`: accepts batches of tasks from clients, distributes them to nodes and collects the results.
package enum MemberRole: String, CaseIterable, Sendable { case node, coordinator }
