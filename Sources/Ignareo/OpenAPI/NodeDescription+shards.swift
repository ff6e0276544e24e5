extension NodeDescription {
  /// `/shards`: what coordinators send and take back.
  static let shardsSection = #"""
    {"paths":{
      "/shards":{
      "get":{
        "operationId":"get_shards",
        "summary":"the shards that are held here, for a coordinator that comes back",
        "tags":["shards"],
        "parameters":[
          {"name":"coordinator","in":"query","description":"only this one's","schema":{"type":"string"}}
        ],
        "responses":{"200":{
          "description":"In the order in which they were made.",
          "content":{"application/json":{
            "schema":{
              "type":"object",
              "required":["shards"],
              "properties":{"shards":{"type":"array","items":{"$ref":"#/components/schemas/KeptShard"}}}
            },
            "example":{"shards":[{
              "id":"0197a000-0000-7000-8000-000000000000","batch":"0197a000-0000-7000-8000-000000000001",
              "coordinator":"c1","epoch":1767225600000,"tasks":2,"ended":1,"indexes":[7,8],"attached":false
            }]}
          }}
        }}
      },
      "patch":{
        "operationId":"patch_shards",
        "summary":"a coordinator's receipt for results that are durable: the node frees them",
        "description":"Expected for every 2 MiB of values of 4 KiB or more, from `messages=3` on. The node slows its \#
    HTTP requests down while receipts are outstanding. Unknown shards are ignored.",
        "tags":["shards"],
        "parameters":[
          {"$ref":"#/components/parameters/coordinator"},
          {"$ref":"#/components/parameters/epoch"},
          {"$ref":"#/components/parameters/term"},
          {
            "name":"durable_bytes","in":"query","schema":{"type":"array","items":{"type":"string"}},
            "description":"`ID.N`: N bytes of that batch's results log are durable. May be given several times."
          },
          {
            "name":"durable","in":"query",
            "description":"`ID.N`: the first N result lines of that shard. May be given several times.",
            "schema":{"type":"array","items":{"type":"string"}}
          }
        ],
        "responses":{"204":{"description":"The lines are freed."},"409":{"$ref":"#/components/responses/Conflict"}}
      },
      "post":{
        "operationId":"post_shards",
        "summary":"takes a shard of a coordinator's batch and streams its results on the same exchange",
        "description":"All of the shard's tasks are taken, or none; a task that cannot run here fails alone. The \#
    stream ends with `{\"end\":true}`. When it breaks off before, the tasks continue for `--grace`, in which \#
    `GET /shards/{id}` re-attaches; then they are cancelled, or handed back if they have not started. Results are \#
    kept until the coordinator acknowledges them with `done` or `DELETE /shards/{id}`, for at most an hour and \#
    within an eighth of `--memory`, up to 1 GiB. The oldest are evicted first, repeatable tasks before others.",
        "tags":["shards"],
        "parameters":[
          {
            "name":"id","in":"query","required":true,"description":"the shard's, a UUIDv7",
            "schema":{"$ref":"#/components/schemas/Identifier"},"example":"0197a000-0000-7000-8000-000000000000"
          },
          {"name":"batch","in":"query","schema":{"type":"string"}},
          {"$ref":"#/components/parameters/coordinator"},
          {"$ref":"#/components/parameters/epoch"},
          {"$ref":"#/components/parameters/term"},
          {"$ref":"#/components/parameters/messages"},
          {
            "name":"traceparent","in":"query","schema":{"type":"string"},
            "description":"the story that the tasks belong to, as W3C Trace Context writes it"
          },
          {
            "name":"durable_bytes","in":"query","schema":{"$ref":"#/components/schemas/WholeNumber","default":0},
            "description":"the durable length of the batch's results log, which `GET /claims` reports"
          },
          {
            "name":"history","in":"query","schema":{"type":"string"},
            "description":"the `shard_history` of the only process that may take the shard; any other responds 409"
          },
          {
            "name":"begin_within_ms","in":"query",
            "description":"tasks that have not begun after so many milliseconds are handed back",
            "schema":{"type":"integer","minimum":0}
          },
          {
            "name":"done","in":"query","style":"form","explode":false,
            "description":"shards of this coordinator whose results it has for good: they are forgotten here. May \#
    be given several times.",
            "schema":{"type":"array","items":{"$ref":"#/components/schemas/Identifier"}}
          }
        ],
        "requestBody":{
          "required":true,
          "content":{"application/x-ndjson":{
            "schema":{"type":"string","description":"a task a line, with its `index`; an override may come first"},
            "x-line":{"$ref":"#/components/schemas/ShardTask"},
            "example":"{\"index\":7,\"attempt\":1,\"task\":\"echo\",\"args\":\"hello\"}\n"
          }}
        },
        "responses":{
          "200":{
            "description":"The results as they come, and the node's load each second.",
            "content":{"application/x-ndjson":{
              "schema":{"type":"string","description":"a JSON value a line"},
              "x-line":{"$ref":"#/components/schemas/ShardLine"},
              "example":"{\"index\":7,\"status\":\"ok\",\"started_ms\":1,\"duration_ms\":2}\n{\"end\":true}\n"
            }}
          },
          "409":{"$ref":"#/components/responses/Conflict"},
          "413":{"$ref":"#/components/responses/TooLarge"},
          "415":{"$ref":"#/components/responses/UnsupportedMediaType"}
        }
      }
      },
      "/shards/{id}":{
        "parameters":[
          {
            "name":"id","in":"path","required":true,"description":"the shard's, a UUIDv7",
            "schema":{"$ref":"#/components/schemas/Identifier"}
          }
        ],
        "get":{
          "operationId":"get_shard",
          "summary":"takes a shard up again: its results behind those that the coordinator has, and those to come",
          "description":"A stream as that of `POST /shards`. It takes the place of the one that was there before, \#
    which breaks off.",
          "tags":["shards"],
          "parameters":[
            {
              "name":"after","in":"query","description":"result lines that the coordinator has already",
              "schema":{"$ref":"#/components/schemas/WholeNumber","default":0}
            },
            {"$ref":"#/components/parameters/coordinator"},
            {"$ref":"#/components/parameters/epoch"},
            {"$ref":"#/components/parameters/term"},
            {"$ref":"#/components/parameters/messages"}
          ],
          "responses":{
            "200":{
              "description":"The results as they come, and the node's load each second.",
              "headers":{"Ignareo-After":{
                "description":"Only where lines are gone that were asked for: how many lines of the shard come before \#
    the first one here.",
                "schema":{"type":"integer","minimum":1}
              }},
              "content":{"application/x-ndjson":{
                "schema":{"type":"string","description":"a JSON value a line"},
                "x-line":{"$ref":"#/components/schemas/ShardLine"},
                "example":"{\"index\":8,\"status\":\"ok\",\"started_ms\":1,\"duration_ms\":2}\n{\"end\":true}\n"
              }}
            },
            "404":{
              "description":"The shard is not here, and is refused if it should still come.",
              "headers":{"Ignareo-Knows-Ms":{
                "required":true,
                "description":"If the shard was sent within so many milliseconds, and its coordinator has not let it \#
    go, then it was never taken: none of its tasks was begun.",
                "schema":{"type":"integer","minimum":0}
              },"Ignareo-Never-Taken":{
                "description":"The shard_history of /status, if this process has certainly never taken the shard.",
                "schema":{"type":"string"}
              }},
              "content":{"application/problem+json":{"schema":{"$ref":"#/components/schemas/Problem"}}}
            },
            "409":{"$ref":"#/components/responses/Conflict"}
          }
        },
        "delete":{
          "operationId":"delete_shard",
          "summary":"cancels tasks of a shard, whose results still come on its stream, or forgets one that has ended",
          "tags":["shards"],
          "parameters":[
            {"$ref":"#/components/parameters/coordinator"},
            {"$ref":"#/components/parameters/epoch"},
            {"$ref":"#/components/parameters/term"},
            {
              "name":"index","in":"query","description":"of a task to cancel; none: all of them",
              "schema":{"type":"array","items":{"$ref":"#/components/schemas/WholeNumber"}}
            },
            {
              "name":"keep","in":"query","schema":{"type":"boolean","default":false},
              "description":"only cancels: a shard that has ended is not forgotten. Nor is it where an index is given."
            },
            {
              "name":"unbegun","in":"query","schema":{"type":"boolean","default":false},
              "description":"only takes back what has not begun, to begin elsewhere; what has begun goes on"
            }
          ],
          "responses":{
            "200":{
              "description":"They are told to stop.",
              "content":{"application/json":{
                "schema":{
                  "type":"object",
                  "required":["id","cancelled"],
                  "properties":{
                    "id":{"$ref":"#/components/schemas/Identifier"},
                    "cancelled":{"type":"integer","minimum":0,"description":"how many had not ended"}
                  }
                },
                "example":{"id":"0197a000-0000-7000-8000-000000000000","cancelled":12}
              }}
            },
            "404":{"$ref":"#/components/responses/NotFound"},
            "409":{"$ref":"#/components/responses/Conflict"}
          }
        }
      }
    },
    "parameters":{
      "coordinator":{
        "name":"coordinator","in":"query","description":"the coordinator's name","schema":{"type":"string"}
      },
      "epoch":{
        "name":"epoch","in":"query","schema":{"$ref":"#/components/schemas/WholeNumber","default":0},
        "description":"rises with each start of the coordinator: an older one than was seen is refused"
      },
      "messages":{
        "name":"messages","in":"query","description":"which answers the coordinator understands",
        "schema":{"type":"integer","minimum":1,"default":1}
      }
    },
    "schemas":{
      "KeptShard":{
        "type":"object",
        "required":["id","coordinator","epoch","tasks","ended","indexes","attached"],
        "properties":{
          "id":{"$ref":"#/components/schemas/Identifier"},
          "batch":{"type":"string"},
          "coordinator":{"type":"string"},
          "epoch":{"$ref":"#/components/schemas/WholeNumber"},
          "tasks":{"type":"integer","minimum":0},
          "ended":{"type":"integer","minimum":0,"description":"how many of its tasks have ended"},
          "indexes":{
            "type":"array","items":{"$ref":"#/components/schemas/WholeNumber"},
            "description":"its tasks, except those whose failure or hand-back has a receipt"
          },
          "attached":{"type":"boolean","description":"whether somebody reads its results"}
        }
      },
      "WholeNumber":{"type":"integer","minimum":0,"maximum":9223372036854775807},
      "ShardTask":{
        "description":"The members of `Task`, with its place in its batch and the number of the attempt.",
        "type":"object",
        "required":["index","task"],
        "properties":{
          "index":{"$ref":"#/components/schemas/WholeNumber"},
          "attempt":{"type":"integer","minimum":1,"maximum":9223372036854775807,"default":1}
        }
      },
      "ShardLine":{"oneOf":[
        {
          "description":"How a task ended.",
          "type":"object",
          "required":["index","status","started_ms","duration_ms"],
          "properties":{
            "index":{"type":"integer","minimum":0},
            "status":{"enum":["ok","error","cancelled"]},
            "value":true,
            "error":{"$ref":"#/components/schemas/TaskError"},
            "effect":{"type":"boolean","description":"of a cancelled one: whether it had been started"},
            "begun":{"const":false,"description":"it could not run here, or the node drained before it began"},
            "excused":{"const":true,"description":"the host is down under an adaptive limit; no attempt is counted"},
            "denied":{"const":true,"description":"the server refused the credentials; counts toward `stop_after`"},
            "pauses":{"const":true,"description":"no task can succeed until an operator acts, so the batch pauses"},
            "late_ms":{"type":"number","minimum":0,"description":"how late it acted after its start time"},
            "worker":{"$ref":"#/components/schemas/WorkerReport"},
            "add":{"type":"object","required":["tasks"],"description":"what a successful attempt adds to its batch"},
            "step_retries":{"type":"integer","minimum":1,"description":"further attempts that a flow used on steps"},
            "retry_after_ms":{"type":"number","minimum":0,"description":"how long the server asked to be left alone"},
            "started_ms":{"type":"number","minimum":0,"description":"since the shard was taken"},
            "duration_ms":{"type":"number","minimum":0},
            "held_ms":{"type":"number","minimum":0,"description":"then its wait for a limit, a connection or a process"}
          }
        },
        {
          "type":"object",
          "required":["load"],
          "properties":{"load":{"$ref":"#/components/schemas/Load"}}
        },
        {
          "description":"Which of the shard's tasks have not begun, told where that has changed.",
          "type":"object",
          "required":["load","held"],
          "properties":{
            "load":{"type":"object","additionalProperties":false},
            "reasons":{
              "type":"array","items":{"type":"array"},
              "description":"`[reason, count]` for consecutive tasks of `held`; `capacity` if absent"
            },
            "held":{"type":"array","items":{"type":"integer","minimum":0}}
          }
        },
        {"type":"object","required":["end"],"properties":{"end":{"const":true}}}
      ]}
    }}
    """#
}
