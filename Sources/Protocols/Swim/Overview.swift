// # Swim
//
// This target decides which members of a cluster are alive. It implements SWIM (Das, Gupta, Motivala, DSN 2002) with
// the Lifeguard extensions (Dadgar, Phillips, Currey, DSN 2018), and speaks hashicorp/memberlist's wire format.
//
// ## The model
//
// Every member keeps its own list of members, and no list is authoritative. An entry has a state and an incarnation
// number, a counter that orders the messages about that member. The states change like this:
//
//     alive --probe fails--> suspect --suspicion times out--> dead
//       ^                       |                              |
//       +------refutation-------+------------------------------+
//
// Gossip from other members causes the same changes, and can take an entry from alive straight to dead. A member that
// leaves gracefully goes to a fourth state, left.
//
// Three mechanisms keep the lists correct and make them converge:
//
// - Probing detects failures. In each probe interval, a member pings one other member, the target, chosen round-robin.
//   If no ack arrives, it asks a few others to ping the target too (an indirect probe), and pings it over TCP. If all
//   of that fails, it suspects the target.
// - Gossip spreads changes. Alive, suspect and dead messages go to a few random members and are piggybacked on probes.
//   Each message is retransmitted a number of times that grows with the logarithm of the cluster size.
// - Push/pull repairs what gossip missed. Two members exchange their whole lists over TCP, periodically and to join.
//
// When a member receives a suspect or dead message about itself, it refutes the message by gossiping an alive message
// with a higher incarnation.
//
// Lifeguard keeps a slow member from declaring healthy ones dead. A member that sees signs of its own slowness probes
// less often, and a suspicion that no other member confirms takes longer to time out.
//
// ## Invariants
//
// - The state machine, `Swim`, performs no I/O. Time, packets and a random seed go in, and effects come out, so the
//   same inputs always give the same effects. Its caller, the I/O shell, performs the effects. There are two
//   shells: `Membership` in the Gossip target uses sockets, and the simulator uses a virtual network.
// - Only a member itself raises its incarnation. A higher incarnation overrides a lower one. At the same incarnation,
//   suspect overrides alive, and dead overrides both.
// - A name belongs to one address. A process at another address can take the name only after its holder has left, has
//   been dead for `Configuration.deadNodeReclaimTime` (unless that is zero), or has been removed from the member table
//   after being dead for `Configuration.gossipToTheDeadTime`.
// - `Swim.Limits` bounds the tables, queues and messages, whatever peers send.
// - Nothing is dropped silently: a message or command that is rejected or redundant produces `.ignored(reason)`.
//
// ## Where to read next
//
// Start with `Machine/Swim.swift`, which has the state and the contract with the I/O shell, then `Input` and `Effect`.
//
// - `Swim+Probe` detects failures, and `Swim+PingHandling` acks pings and relays indirect probes.
// - `Swim+StateTransitions` applies messages about other members, and `Swim+Refute` those about the local member.
// - `Swim+Gossip` disseminates broadcasts, and `Swim+PushPull` merges whole lists.
// - `Swim+Join` joins the cluster and heals partitions, and `Swim+Leave` leaves it.
// - `State/` has the data structures, and `Wire/` the message format.
//
// The scenarios in `Tests/Simulation/Scenarios` record how whole clusters behave.
