extension NodeDescription {
  /// `/claims`: which process this node obeys among the coordinators with one identity.
  static let claimsSection = #"""
    {"paths":{"/claims":{
      "get":{
        "operationId":"get_claims",
        "summary":"what this node has seen from the coordinators with one identity",
        "description":"A coordinator that starts compares this with its data before it claims any node.",
        "tags":["shards"],
        "parameters":[
          {"$ref":"#/components/parameters/coordinator"},
          {
            "name":"probe","in":"query","schema":{"type":"boolean","default":false},
            "description":"waits up to 2 seconds for the holder to respond on its lease channel"
          }
        ],
        "responses":{"200":{
          "description":"The record. Without `epoch`, the node has no holder for the identity.",
          "content":{"application/json":{
            "schema":{"$ref":"#/components/schemas/ClaimRecord"},
            "example":{
              "epoch":1767225600000,"term":"9f3c51d2a07be648","revision":12,"active":true,
              "durable_bytes":{"0197a000-0000-7000-8000-000000000001":18234}
            }
          }}
        }}
      },
      "post":{
        "operationId":"post_claims",
        "summary":"makes the caller the holder: the node refuses earlier processes of its identity from then on",
        "tags":["shards"],
        "parameters":[
          {"$ref":"#/components/parameters/coordinator"},
          {"$ref":"#/components/parameters/epoch"},
          {"$ref":"#/components/parameters/term"},
          {
            "name":"revision","in":"query","schema":{"$ref":"#/components/schemas/WholeNumber","default":0},
            "description":"of the record that the caller has checked; the claim fails if that has changed"
          }
        ],
        "responses":{
          "204":{"description":"The caller is the holder."},
          "409":{"$ref":"#/components/responses/Conflict"}
        }
      }
    }},
    "parameters":{"term":{
      "name":"term","in":"query","schema":{"type":"string","pattern":"^[0-9a-f]{1,16}$"},
      "description":"the random token of the coordinator's process, which tells two with the same epoch apart"
    }},
    "schemas":{"ClaimRecord":{
      "type":"object",
      "required":["revision","active","durable_bytes"],
      "properties":{
        "epoch":{"$ref":"#/components/schemas/WholeNumber"},
        "term":{"type":"string","description":"the holder's token"},
        "revision":{"$ref":"#/components/schemas/WholeNumber"},
        "active":{"type":"boolean","description":"the holder has responded to the probe"},
        "durable_bytes":{
          "type":"object","additionalProperties":{"$ref":"#/components/schemas/WholeNumber"},
          "description":"by batch, the length of its results log in the holder's journal; at least the latest 512"
        }
      }
    }}}
    """#
}
