extension BatchScenario {
  /// The user-facing reference for the text form of a batch simulation scenario.
  package static let language = """
    A batch scenario has the same format:
      breaks 5%                requests to nodes whose connection breaks
      refuses 5%               requests that a node rejects
      unreached 5%             requests that cannot connect
      garbles 5%               responses that are corrupted
      doubles 5%               results that arrive twice; `late 5%`: after their request has ended
      partial 5%               shards that are sent incompletely
      straggles 5%             attempts that take 30 times as long
      unanswered 5%            submissions whose response is lost
      poison 5%                tasks of later batches that crash their node
      renamed 5%               coordinator starts that use a new name
      lookups 5%               DNS lookups that take up to 3 s
      lost 5%                  gossip datagrams that are lost
      latency 1ms 20ms         minimum and maximum network latency; `sync 1ms 8ms`: disk latency
      coordinators 2           coordinators, each with its own disk (default 1); they get the batches
                               round-robin
      fleet 10 50              10 equal nodes with 50 slots each, whatever --nodes says
      throughput 20/s          the least results per second of `work`; none of its tasks may fail,
                               unless it was on six killed nodes
      repeats none             no task may start twice, not even a repeatable one
      drift 2%                 maximum clock drift of the coordinator
      at 2s submit 60          submits a batch of up to 60 tasks; `cancel 0` cancels the first batch
      at 2s produce 60         the same, but concurrent producers add the tasks one by one
      at 2s fetch 200 5/s,2    submits 200 HTTP tasks with this limit per host; some have redirects or
                               several steps
      at 2s sweep 60 20        submits 60 GETs and POSTs for 20 new hosts, with the defaults of `run`
      at 2s post 60 8/s        submits 60 POSTs with this limit for one host, whose home is a defective
                               node if there is one
      at 2s download 60 20     submits 60 downloads from 20 new hosts, with one attempt each
      at 2s work 60 20s        submits 60 repeatable tasks that take 20 s each
      at 2s transfer 60 20s    the same, but the tasks are not repeatable
      at 2s pause 0            pauses the first batch, until `resume 0`
      at 2s join 60            submits a batch that takes its input from pools of up to 60 items
      at 2s crawl 60           submits a crawl of up to 60 pages that link to each other
      at 5s crash a            kills a node, until `restart a`
      at 5s partition a        isolates a node from the coordinator, and possibly from all members,
                               until `heal a`
      at 5s star               from now on, nodes reach only the coordinators
      at 5s mute a             from now on, a node's gossip passes only over TCP
      at 5s slow a             makes a node 20 times slower, until `fast a`
      at 5s stall a 3s         a node runs no tasks for 3 s, and may not renew its leases
      at 5s refuse a           a node responds with 503, until `accept a`
      at 5s break a            a node cannot connect to any host, until `repair a`
      at 5s hang a             a node's requests time out after they are sent, until `repair a`
      at 5s fill a             a node's store is full, until `repair a`
      at 5s fail a             a node fails at once each task that makes no request, until `repair a`
      at 5s suspect a          a node sends no gossip for 2 to 4 s
      at 5s drain a            a node finishes its tasks, then leaves
      at 5s kill               kills the coordinator, until `start`; `kill 1` kills the second one
      at 5s power              cuts the power of the coordinator's machine, until `start`
      at 5s full               fills the disk, until `room`
      until 60s                all faults end, and then all batches must finish
    Nodes are numbers from 0, or letters. Each letter is a different node, chosen by the seed and
    never 0.
    """
}
