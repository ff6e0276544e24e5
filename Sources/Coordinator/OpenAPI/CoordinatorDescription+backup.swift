extension CoordinatorDescription {
  static let backupSection = #"""
    {"paths":{
      "/backup":{"get":{
        "operationId":"get_backup",
        "summary":"a consistent backup of all batches and pools, without secrets; needs the role operate",
        "tags":["process"],
        "responses":{
          "200":{
            "description":"A tar archive for `ignareo restore`. It ends with `checksum`; `omitted` lists any gaps.",
            "headers":{"Content-Disposition":{"schema":{"type":"string"},"description":"names it"}},
            "content":{"application/x-tar":{"schema":{"type":"string"}}}
          },
          "409":{"$ref":"#/components/responses/Conflict"},
          "503":{"$ref":"#/components/responses/Unavailable"}
        }
      }},
      "/takeover":{"post":{
        "operationId":"post_takeover",
        "summary":"chooses this copy of the data: it claims the nodes and sends held webhooks; needs the role operate",
        "description":"Batches in doubt stay paused. A coordinator that finds an active twin does not take over.",
        "tags":["process"],
        "parameters":[{
          "name":"reuse_items","in":"query","schema":{"type":"boolean","default":false},
          "description":"lets new batches take from pools in doubt, whose items may have been used"
        }],
        "responses":{
          "202":{
            "description":"Accepted. `standing` in `GET /status` has the outcome.",
            "content":{"application/json":{
              "schema":{"type":"object","required":["standing"],"properties":{"standing":{"type":"string"}}},
              "example":{"standing":"checking"}
            }}
          },
          "400":{"$ref":"#/components/responses/BadRequest"},
          "503":{"$ref":"#/components/responses/Unavailable"}
        }
      }}
    }}
    """#
}
