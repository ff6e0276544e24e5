extension NodeDescription {
  /// `/leases`: the channel on which a coordinator lets this node spend rate and concurrency limits.
  static let leasesSection = #"""
    {"paths":{"/leases":{"post":{
      "operationId":"post_leases",
      "summary":"exchanges a coordinator's lease orders for this node's lease reports",
      "description":"A long poll. The node responds when it has a report, when the next poll arrives, or after 5 \#
    seconds. A new `session` with `stamp` 0 makes it report every lease that it holds or wants. Leases expire 65 \#
    seconds after the latest `stamp` that the coordinator has echoed.",
      "tags":["shards"],
      "parameters":[
        {"$ref":"#/components/parameters/coordinator"},
        {"$ref":"#/components/parameters/epoch"},
        {"$ref":"#/components/parameters/term"}
      ],
      "requestBody":{"required":true,"content":{"application/json":{
        "schema":{"$ref":"#/components/schemas/LeaseMessage"},
        "example":{"session":7,"received":0,"offset":0,"stamp":0}
      }}},
      "responses":{
        "200":{
          "description":"The reports that are not acknowledged yet. `session` is 0 if the node does not know it.",
          "content":{"application/json":{
            "schema":{"$ref":"#/components/schemas/LeaseMessage"},
            "example":{"session":7,"received":0,"offset":0,"stamp":81250,"reports":[["synced"]]}
          }}
        },
        "409":{"$ref":"#/components/responses/Conflict"},
        "413":{"$ref":"#/components/responses/TooLarge"},
        "415":{"$ref":"#/components/responses/UnsupportedMediaType"}
      }
    }}},
    "schemas":{"LeaseMessage":{
      "type":"object",
      "required":["session","received","offset","stamp"],
      "properties":{
        "session":{"type":"integer","minimum":0},
        "received":{"type":"integer","minimum":0,"description":"how many of the peer's items the sender has"},
        "offset":{"type":"integer","minimum":0,"description":"how many of the sender's items precede these"},
        "stamp":{"type":"integer","minimum":0,"description":"the node's monotonic clock in milliseconds"},
        "reports":{
          "type":"array","items":{"type":"array"},
          "description":"from the node: `[kind, key, numbers…]` with the kind want, hold, usage, release or synced"
        },
        "orders":{
          "type":"array","items":{"type":"array"},
          "description":"from the coordinator: `[kind, key, numbers…]` with the kind grant, recall or elsewhere"
        },
        "overrides":{
          "type":"array","items":{"type":"object"},
          "description":"changed batches: `override` (the batch), `revision`, `priority` and `limits`. The same \#
    object is the first line of each later shard of the batch."
        }
      }
    }}}
    """#
}
