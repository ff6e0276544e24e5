extension NodeDescription {
  /// `/status` and `/drain`.
  static let statusSection = #"""
    {"paths":{
      "/status":{"get":{
        "operationId":"get_status",
        "summary":"this node's load",
        "tags":["process"],
        "responses":{"200":{
          "description":"As it is now.",
          "content":{"application/json":{"schema":{"$ref":"#/components/schemas/Status"}}}
        }}
      }},
      "/drain":{"post":{
        "operationId":"post_drain",
        "summary":"as SIGTERM: finishes what runs, takes nothing new, leaves the cluster and ends",
        "tags":["process"],
        "responses":{"202":{
          "description":"It begins.",
          "content":{"application/json":{
            "schema":{"type":"object","required":["status"],"properties":{"status":{"const":"draining"}}},
            "example":{"status":"draining"}
          }}
        }}
      }}
    },
    "schemas":{
      "Load":{
        "type":"object",
        "required":[
          "capacity","running","queued","coordinators","done","failed","rate_per_s","loop_lag_ms","slow","draining"
        ],
        "properties":{
          "capacity":{"type":"integer","minimum":1,"description":"tasks that may run at once; as many again may wait"},
          "running":{"type":"integer","minimum":0},
          "queued":{"type":"integer","minimum":0},
          "coordinators":{"type":"integer","minimum":0,"description":"those that have tasks here"},
          "done":{"type":"integer","minimum":0,"description":"tasks that have succeeded since the start"},
          "failed":{"type":"integer","minimum":0},
          "rate_per_s":{"type":"number","minimum":0,"description":"tasks that end each second"},
          "loop_lag_ms":{"type":"number","minimum":0,"description":"of the loop that lags most"},
          "slow":{"type":"boolean","description":"lags so much that it gets no new work"},
          "draining":{"type":"boolean"}
        }
      },
      "Status":{
        "type":"object",
        "allOf":[{"$ref":"#/components/schemas/Load"}],
        "required":[
          "name","role","version","messages","open","connections","rss_bytes","loops","task_types","repeatable_types",
          "connections_per_host","workers"
        ],
        "properties":{
          "name":{"type":"string"},
          "role":{"const":"node"},
          "version":{"type":"string"},
          "messages":{
            "type":"integer","minimum":1,"description":"which words of coordinators it understands"
          },
          "process":{"type":"integer","minimum":1,"description":"changes with each start, and after a blocked loop"},
          "shard_history":{
            "type":"string","description":"hexadecimal; changes with each start. See Ignareo-Never-Taken"
          },
          "open":{"type":"boolean","description":"others reach its API, and it asks nobody for a token"},
          "connections":{"type":"integer","minimum":0,"description":"open, in and out"},
          "rss_bytes":{"type":"integer","minimum":0},
          "loops":{"type":"array","minItems":1,"items":{
            "type":"object",
            "required":["lag_ms"],
            "properties":{"lag_ms":{"type":"number","minimum":0}}
          }},
          "task_types":{"type":"array","items":{"type":"string"}},
          "repeatable_types":{
            "type":"array","items":{"type":"string"},
            "description":"a program's own whose tasks may run again when nobody knows whether they took effect"
          },
          "stores":{"type":"array","items":{"type":"string"},"description":"where its tasks may save files"},
          "connections_per_host":{
            "type":"integer","minimum":1,"description":"requests at once to one host and port; more wait their turn"
          },
          "workers":{"type":"array","items":{
            "type":"object",
            "required":["name","processes","running","restarts"],
            "properties":{
              "name":{"type":"string"},
              "processes":{"type":"integer","minimum":1},
              "tasks_per_process":{"type":"integer","minimum":1},
              "running":{"type":"integer","minimum":0},
              "restarts":{"type":"integer","minimum":0}
            }
          }}
        },
        "examples":[{
          "name":"n1","role":"node","version":"0.1.0","messages":2,"capacity":20000,"running":120,"queued":0,
          "coordinators":1,
          "done":51233,"failed":12,"rate_per_s":3110.5,"loop_lag_ms":0.2,"slow":false,"draining":false,"open":false,
          "connections":64,
          "rss_bytes":25165824,"loops":[{"lag_ms":0.2},{"lag_ms":0.1}],
          "task_types":["echo","fail","flow","http","sleep"],"repeatable_types":[],"connections_per_host":256,
          "workers":[]
        }]
      }
    }}
    """#
}
