extension CoordinatorDescription {
  /// `/batches/{id}/tasks` and `/batches/{id}/close`: what is there for batches that were submitted open.
  static let openBatchesSection = #"""
    {"paths":{
      "/batches/{id}/tasks":{
        "parameters":[
          {
            "name":"id","in":"path","required":true,"description":"the batch's, a UUIDv7",
            "schema":{"$ref":"#/components/schemas/Identifier"}
          }
        ],
        "get":{
          "operationId":"find_batch_task",
          "summary":"finds a task by the name that its submitter gave it",
          "description":"One call looks at some hundred thousand tasks; `next` says where the next one goes on.",
          "tags":["batches"],
          "parameters":[
            {
              "name":"id","in":"query","required":true,"description":"the task's own `id`",
              "schema":{"type":"string","minLength":1},"example":"mine-7"
            },
            {
              "name":"after","in":"query","description":"the index to begin at: `next` of the call before",
              "schema":{"type":"integer","minimum":0,"default":0}
            }
          ],
          "responses":{
            "200":{
              "description":"The first one that is called so.",
              "content":{"application/json":{"schema":{
                "type":"object",
                "required":["index"],
                "properties":{
                  "index":{"type":["integer","null"],"minimum":0,"description":"null: not among those looked at"},
                  "next":{"type":"integer","minimum":1,"description":"where there are more tasks to look at"}
                }
              }}}
            },
            "404":{"$ref":"#/components/responses/NotFound"}
          }
        },
        "delete":{
          "operationId":"delete_batch_tasks",
          "summary":"cancels up to 10,000 tasks, without waiting",
          "tags":["batches"],
          "parameters":[
            {
              "name":"index","in":"query","required":true,"description":"indexes and ranges of them",
              "schema":{"type":"string","pattern":"^[0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*$"},"example":"3,10-99"
            },
            {
              "name":"if","in":"query","schema":{"enum":["queued"]},
              "description":"`queued`: a task that has started keeps running"
            }
          ],
          "responses":{
            "202":{
              "description":"The results of the tasks show which were cancelled.",
              "content":{"application/json":{"schema":{"$ref":"#/components/schemas/Batch"}}}
            },
            "404":{"$ref":"#/components/responses/NotFound"}
          }
        },
        "post":{
          "operationId":"post_batch_tasks",
          "summary":"brings an open batch more tasks",
          "description":"From any number of sources and at any time; each call is kept whole, or nothing of it. A \#
    batch's own defaults lie below those of the call.",
          "tags":["batches"],
          "parameters":[
            {"$ref":"#/components/parameters/task"},
            {"$ref":"#/components/parameters/args"},
            {"$ref":"#/components/parameters/id"},
            {"$ref":"#/components/parameters/key"},
            {"$ref":"#/components/parameters/limit"},
            {"$ref":"#/components/parameters/timeout_s"},
            {"$ref":"#/components/parameters/deadline_s"},
            {"$ref":"#/components/parameters/delay_s"},
            {"$ref":"#/components/parameters/start_at"},
            {"$ref":"#/components/parameters/meta"},
            {"$ref":"#/components/parameters/where"},
            {"$ref":"#/components/parameters/attempts"},
            {"$ref":"#/components/parameters/repeatable"},
            {"$ref":"#/components/parameters/priority"},
            {"$ref":"#/components/parameters/IdempotencyKey"},
            {"$ref":"#/components/parameters/ContentEncoding"}
          ],
          "requestBody":{
            "required":true,
            "content":{
              "application/json":{
                "schema":{"anyOf":[
                  {"type":"array","items":{"$ref":"#/components/schemas/Task"}},
                  {
                    "type":"object",
                    "required":["tasks"],
                    "additionalProperties":false,
                    "properties":{
                      "tasks":{"type":"array","items":{"$ref":"#/components/schemas/Task"}},
                      "defaults":{"anyOf":[{"$ref":"#/components/schemas/TaskFields"},{"type":"null"}]}
                    }
                  }
                ]},
                "example":[{"task":"echo","args":3}]
              },
              "application/x-ndjson":{
                "schema":{"type":"string","description":"a task a line"},
                "x-line":{"$ref":"#/components/schemas/Task"},
                "example":"{\"task\":\"echo\",\"args\":3}\n"
              }
            }
          },
          "responses":{
            "200":{
              "description":"The same call with this `Idempotency-Key` was kept before.",
              "content":{"application/json":{"schema":{"$ref":"#/components/schemas/Batch"}}}
            },
            "202":{
              "description":"They are safe on disk.",
              "headers":{"Location":{"$ref":"#/components/headers/Location"}},
              "content":{"application/json":{"schema":{"$ref":"#/components/schemas/Batch"}}}
            },
            "400":{"$ref":"#/components/responses/Faults"},
            "404":{"$ref":"#/components/responses/NotFound"},
            "409":{"$ref":"#/components/responses/Conflict"},
            "413":{"$ref":"#/components/responses/TooLarge"},
            "415":{"$ref":"#/components/responses/UnsupportedMediaType"},
            "422":{"$ref":"#/components/responses/KeyReused"},
            "507":{"$ref":"#/components/responses/NoSpace"}
          }
        }
      },
      "/batches/{id}/code/{hash}":{
        "parameters":[
          {
            "name":"id","in":"path","required":true,"description":"the batch's, a UUIDv7",
            "schema":{"$ref":"#/components/schemas/Identifier"}
          },
          {
            "name":"hash","in":"path","required":true,"description":"the SHA-256 of the body",
            "schema":{"type":"string","pattern":"^[0-9a-f]{64}$"}
          }
        ],
        "put":{
          "operationId":"put_batch_code",
          "summary":"stores code for the `python.call` tasks of an open batch",
          "description":"At most 16 MiB. A coordinator that does not authenticate its clients responds with 403.",
          "tags":["batches"],
          "requestBody":{"required":true,"content":{"application/octet-stream":{"schema":{"type":"string"}}}},
          "responses":{
            "204":{"description":"The code is durable."},
            "404":{"$ref":"#/components/responses/NotFound"},
            "409":{"$ref":"#/components/responses/Conflict"},
            "413":{"$ref":"#/components/responses/TooLarge"}
          }
        }
      },
      "/batches/{id}/close":{
        "parameters":[
          {
            "name":"id","in":"path","required":true,"description":"the batch's, a UUIDv7",
            "schema":{"$ref":"#/components/schemas/Identifier"}
          }
        ],
        "post":{
          "operationId":"post_batch_close",
          "summary":"closes an open batch: it ends when all that it has got has ended",
          "tags":["batches"],
          "responses":{
            "200":{
              "description":"It is closed; one that was closed before stays as it is.",
              "content":{"application/json":{"schema":{"$ref":"#/components/schemas/Batch"}}}
            },
            "404":{"$ref":"#/components/responses/NotFound"},
            "409":{"$ref":"#/components/responses/Conflict"},
            "507":{"$ref":"#/components/responses/NoSpace"}
          }
        }
      }
    }}
    """#
}
