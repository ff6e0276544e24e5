extension Scenario {
  /// Help text that describes the syntax of membership scenarios.
  package static let language = """
    A membership scenario has one step per line; # starts a comment.
      profile local            timing profile: lan, wan or local (default); must come first
      seed 7                   default for --seed; `members 5` is the default for --members
      lifeguard off            Lifeguard mode for slow members: off, paper, stalls or on
      warm                     all members know each other at the start, instead of joining
      late half                half of the members start later; `late 3`: all but the first three
      unchecked                statistics only, without checkers or a trace, for thousands of members
      loss 5%                  packet loss; streams retransmit their packets
      duplicates 1%            duplicated datagrams; `reorder 10%` delays datagrams by up to 0.5 s
      latency 1ms 20ms         minimum and maximum network latency
      drift 2%                 maximum clock drift of each member
      pausing 5% 5s 15s        this share of the members freezes repeatedly, for 5 to 15 s each time
      at 10s crash 3           also `restart 3`, `leave 3`, `pause 3`, `resume 3`, `meta 3 text`,
                               and network settings such as `loss 0%`
      at 10s crash half        half of the running members; `restart rest` restarts all that are down
      at 20s restart 3 elsewhere
                               restarts with the same name and a new address
      at 20s cut 1 2           drops all packets from 1 to 2, until `mend 1 2`
      at 20s mute 1 2          drops only the datagrams from 1 to 2, until `unmute 1 2`
      at 20s partition 0 1 2   isolates these members from the others in both directions, until `heal`
      at 20s 1 hears dead 2 5 from 3
                               injects a message about member 2, incarnation 5; also
                               `suspect 2 5 from 3`, `alive 2 5` and `alive 2 5 elsewhere`
      by 30s all see 3 dead    asserts a state: alive, suspect, dead, left or unknown; `1 sees 3 dead`
      at 30s measure           starts counting the members' traffic
      at 30s show 1            records the member list of 1; also `record events`, `record packets`
                               and `record off`
      until 60s                the end of the run, when all members must agree
    Members are numbers from 0, or letters. Each letter is a different member, chosen by the seed and
    never 0. `partition half` chooses half of the members. In a file, the text after a line ---- is the
    record that the run must produce.
    """
}
