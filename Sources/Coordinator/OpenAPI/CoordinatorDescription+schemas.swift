import Messages

extension CoordinatorDescription {
  /// What a batch is, and what comes of its tasks.
  static let batchSchemas = #"""
    {"schemas":{
      "BatchState":{"enum":["running","done","cancelled"]},
      "ResultStatus":{
        "enum":["ok","error","cancelled","unknown"],
        "description":"`unknown`: it may have taken effect and must not be repeated"
      },
      "WaitingFor":{"enum":[
        "capacity","task_type","where","limit","backoff","delay","node_suspect","paused","dns","connection","host_down"
      ]},
      "Secrets":{
        "description":"Values for `{{$secret.NAME}}` in task arguments. No route returns them.",
        "type":"object","maxProperties":64,"propertyNames":{"pattern":"^[A-Za-z0-9_]{1,128}$"},
        "additionalProperties":{"type":"string","minLength":1}
      },
      "StopAfter":{
        "description":"Pauses a batch for one host after this many consecutive 401, 402 or 403 responses; 0 is off.",
        "type":"integer","minimum":0,"maximum":10000
      },
      "Batch":{
        "description":"At every moment `total = ok + error + cancelled + unknown + running + queued`.",
        "type":"object",
        "required":[
          "id","state","open","total","ok","error","cancelled","unknown","running","queued","retried","hedged",
          "rate_per_s","eta_s","created_at","finished_at","nodes","duration_ms"
        ],
        "properties":{
          "id":{"$ref":"#/components/schemas/Identifier"},
          "name":{"type":"string"},
          "retry_of":{
            "$ref":"#/components/schemas/Identifier","description":"the batch whose failed tasks these are, once more"
          },
          "retry_status":{"type":"array","items":{"type":"string"},"description":"how they had ended"},
          "retry_code":{"type":"array","items":{"type":"string"},"description":"with which codes; any without it"},
          "retry_host":{"type":"array","items":{"type":"string"},"description":"at which hosts; anywhere without it"},
          "retry_results":{
            "type":"integer","minimum":0,
            "description":"how many results the other batch had then: what failed there later was not among them"
          },
          "retried_as":{
            "type":"array","items":{"$ref":"#/components/schemas/Identifier"},
            "description":"the latest batches that ran failed tasks of this one again"
          },
          "state":{"$ref":"#/components/schemas/BatchState"},
          "open":{"type":"boolean","description":"whether more tasks may come"},
          "paused":{"const":true,"description":"nothing new of it is sent"},
          "stop_reason":{"type":"string","description":"why the coordinator paused it"},
          "in_doubt":{
            "enum":["restored","stale","twin"],
            "description":"paused because another coordinator may have run its unfinished tasks; see `resend` of PATCH"
          },
          "stop_after":{"$ref":"#/components/schemas/StopAfter"},
          "secret_names":{"type":"array","items":{"type":"string"},"description":"a retry must supply these again"},
          "priority":{"type":"integer","minimum":-100,"maximum":100,"description":"where it was changed: of all tasks"},
          "limits":{"$ref":"#/components/schemas/ChangedLimits"},
          "total":{"type":"integer","minimum":0},
          "ok":{"type":"integer","minimum":0},
          "error":{"type":"integer","minimum":0},
          "cancelled":{"type":"integer","minimum":0},
          "unknown":{"type":"integer","minimum":0},
          "running":{"type":"integer","minimum":0},
          "queued":{"type":"integer","minimum":0},
          "added":{"type":"integer","minimum":1,"description":"how many of `total` were added by results"},
          "skipped":{
            "type":"object","additionalProperties":{"type":"integer","minimum":1},
            "description":"by reason, the distinct tasks that results found and did not add"
          },
          "first_index":{
            "type":"integer","minimum":0,
            "description":"in the response to a request with tasks: the index of the first one that was taken"
          },
          "duplicates":{
            "type":"integer","minimum":1,"description":"likewise: how many were dropped for their `once` key"
          },
          "retried":{"type":"integer","minimum":0,"description":"attempts beyond the first ones"},
          "hedged":{"type":"integer","minimum":0,"description":"tasks with a second copy beside a slow first one"},
          "damaged":{"const":true},
          "damage":{"type":"string","description":"what of it the disk has lost"},
          "take":{
            "type":"array","items":{"$ref":"#/components/schemas/PoolName"},"description":"pools that it takes from"
          },
          "results_to":{
            "$ref":"#/components/schemas/PoolName","description":"the pool that gets the values of its results"
          },
          "missing_items":{
            "type":"array","items":{"$ref":"#/components/schemas/PoolName"},"description":"of these the empty ones"
          },
          "waiting_for":{"$ref":"#/components/schemas/WaitingFor"},
          "waiting":{
            "type":"object","additionalProperties":{"type":"integer","minimum":1},
            "description":"`queued` by reason, as `waiting_for` names them"
          },
          "failing":{
            "description":"the most frequent cause of recent failed attempts that are retried; see `ErrorGroup`",
            "type":"object","required":["count","code"],
            "properties":{
              "count":{"type":"integer","minimum":1},"code":{"type":"string"},"http_status":{"type":"integer"},
              "host":{"type":"string"},"hosts":{"type":"integer"},"top_hosts":{"type":"array","items":{"type":"string"}}
            }
          },
          "last_in_line":{
            "type":"integer","minimum":0,
            "description":"a task that has many before it at its key's limit: its document says how many"
          },
          "until":{"type":"string","format":"date-time","description":"of `backoff` and `delay`: when it goes on"},
          "detail":{"type":"string","description":"why nothing is sent, or what a node said when it took nothing"},
          "missing_task_types":{
            "type":"array","items":{"type":"string"},"description":"those that it needs and no living node has"
          },
          "rate_per_s":{"type":"number","minimum":0,"description":"tasks that end each second"},
          "eta_s":{"type":["number","null"],"minimum":0,"description":"how long it will take; null: nobody can say"},
          "created_at":{"type":"string","format":"date-time"},
          "finished_at":{"type":["string","null"],"format":"date-time"},
          "nodes":{
            "type":"object","additionalProperties":{"type":"integer","minimum":0},
            "description":"results by the node that gave them"
          },
          "duration_ms":{"$ref":"#/components/schemas/Durations"},
          "callback_url":{"type":"string"},
          "callback":{"$ref":"#/components/schemas/Callback"}
        },
        "examples":[{
          "id":"0197a000-0000-7000-8000-000000000000","name":"prices","state":"running","open":false,"total":1000,
          "ok":310,"error":2,"cancelled":0,"unknown":0,"running":200,"queued":488,"retried":3,"hedged":0,
          "waiting_for":"capacity","rate_per_s":155.5,"eta_s":4.4,"created_at":"2026-01-01T00:00:00.000Z",
          "finished_at":null,"nodes":{"n1":160,"n2":152},
          "duration_ms":{"p50":18.4,"p90":40.2,"p99":91.1,"max":103.5}
        }]
      },
      "ChangedLimits":{
        "description":"By key, what counts in place of its tasks' own `limit`; null: none.",
        "type":"object",
        "additionalProperties":{"anyOf":[{"$ref":"#/components/schemas/TaskLimit"},{"type":"null"}]}
      },
      "Durations":{
        "description":"Of the last attempts; null while there is none.",
        "type":"object",
        "required":["p50","p90","p99","max"],
        "properties":{
          "p50":{"type":["number","null"],"minimum":0},
          "p90":{"type":["number","null"],"minimum":0},
          "p99":{"type":["number","null"],"minimum":0},
          "max":{"type":["number","null"],"minimum":0}
        }
      },
      "Callback":{
        "description":"Whether the callback URL has heard.",
        "type":"object",
        "required":["state","attempts"],
        "properties":{
          "state":{"enum":["pending","delivered","failed"]},
          "attempts":{"type":"integer","minimum":0},
          "ended_at":{"type":"string","format":"date-time"},
          "error":{"type":"string","description":"why the last call failed"}
        },
        "allOf":[
          {
            "if":{"properties":{"state":{"enum":["delivered","failed"]}}},
            "then":{"required":["ended_at"]}
          },
          {"if":{"properties":{"state":{"const":"failed"}}},"then":{"required":["error"]}}
        ]
      },
      "Result":{
        "type":"object",
        "required":["seq","index","status","attempts","queued_ms","duration_ms"],
        "properties":{
          "seq":{"type":"integer","minimum":1,"description":"its place in the order of completion"},
          "index":{"type":"integer","minimum":0,"description":"the task's place in the batch"},
          "id":{"type":"string","description":"the submitter's own name for the task"},
          "meta":{"description":"the task's `meta`"},
          "late_ms":{"type":"number","minimum":0,"description":"how late it acted after `start_at` or `wait_until`"},
          "worker":{"$ref":"#/components/schemas/WorkerReport"},
          "status":{"$ref":"#/components/schemas/ResultStatus"},
          "value":{"description":"what it gave"},
          "error":{"$ref":"#/components/schemas/TaskError"},
          "node":{"type":"string"},
          "attempts":{"type":"integer","minimum":0,"description":"how many were made and count"},
          "started_at":{"type":"string","format":"date-time","description":"its last attempt, where there was one"},
          "queued_ms":{"type":"number","minimum":0,"description":"from the batch's birth to its last start"},
          "duration_ms":{"type":"number","minimum":0,"description":"of its last attempt"}
        },
        "if":{"properties":{"status":{"const":"error"}}},
        "then":{"required":["error"]},
        "examples":[
          {
            "seq":1,"index":7,"id":"mine-7","status":"ok","value":{"status":200},"node":"n2","attempts":1,
            "queued_ms":3.1,"duration_ms":18.4
          },
          {
            "seq":2,"index":8,"status":"error",
            "error":{"code":"timeout","message":"no answer within 30 s","retryable":true},
            "node":"n1","attempts":3,"queued_ms":2.9,"duration_ms":30000
          }
        ]
      },
      "FollowedLine":{"anyOf":[
        {"$ref":"#/components/schemas/Result"},
        {
          "description":"The last line.",
          "type":"object",
          "required":["summary"],
          "properties":{"summary":{"$ref":"#/components/schemas/Batch"}}
        }
      ]}
    }}
    """#
}
