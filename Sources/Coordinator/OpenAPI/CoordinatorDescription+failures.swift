extension CoordinatorDescription {
  /// What of a batch failed, and its second try.
  static let failuresSection = #"""
    {"paths":{
      "/batches/{id}/errors":{
        "parameters":[
          {
            "name":"id","in":"path","required":true,"description":"the batch's, a UUIDv7",
            "schema":{"$ref":"#/components/schemas/Identifier"}
          }
        ],
        "get":{
          "operationId":"get_batch_errors",
          "summary":"what failed so far, alike failures together",
          "tags":["results"],
          "responses":{
            "200":{
              "description":"The most frequent first.",
              "content":{"application/json":{"schema":{
                "type":"object",
                "required":["id","state","total","failed","groups","others"],
                "properties":{
                  "id":{"$ref":"#/components/schemas/Identifier"},
                  "state":{"$ref":"#/components/schemas/BatchState"},
                  "total":{"type":"integer","minimum":0},
                  "failed":{"type":"integer","minimum":0},
                  "groups":{"type":"array","maxItems":200,"items":{"$ref":"#/components/schemas/ErrorGroup"}},
                  "failing":{
                    "type":"array","maxItems":20,"items":{"$ref":"#/components/schemas/ErrorGroup"},
                    "description":"recent failed attempts whose tasks are retried; not counted in `failed`"
                  },
                  "others":{"type":"integer","minimum":0,"description":"failures in none of the groups"}
                }
              }}}
            },
            "404":{"$ref":"#/components/responses/NotFound"}
          }
        }
      },
      "/batches/{id}/retry":{
        "parameters":[
          {
            "name":"id","in":"path","required":true,"description":"the batch's, a UUIDv7",
            "schema":{"$ref":"#/components/schemas/Identifier"}
          }
        ],
        "post":{
          "operationId":"post_batch_retry",
          "summary":"makes a new batch of the tasks that failed so far",
          "tags":["batches"],
          "parameters":[
            {
              "name":"status","in":"query",
              "description":"how they ended; `unknown` ones may have taken effect: only where it is named",
              "schema":{"type":"array","items":{"enum":["error","cancelled","unknown"]},"default":["error"]}
            },
            {
              "name":"code","in":"query","description":"only those whose error has one of these",
              "schema":{"type":"array","items":{"type":"string"}},"example":["timeout"]
            },
            {
              "name":"host","in":"query","description":"only those that failed at one of these, as `errors` names them",
              "schema":{"type":"array","items":{"type":"string"}},"example":["shop.example"]
            },
            {
              "name":"new","in":"query","description":"leaves out what ran again before",
              "schema":{"type":"boolean","default":false}
            },
            {
              "name":"resendable","in":"query","schema":{"type":"boolean","default":false},
              "description":"only valid tasks that are safe to resend, in the order of their indexes"
            },
            {
              "name":"name","in":"query","description":"the new batch's; else that of the old one",
              "schema":{"type":"string","minLength":1,"maxLength":256}
            },
            {"$ref":"#/components/parameters/IdempotencyKey"},
            {"$ref":"#/components/parameters/SecretsHeader"}
          ],
          "requestBody":{"content":{"application/json":{
            "schema":{"type":"object","properties":{"secrets":{"$ref":"#/components/schemas/Secrets"}}},
            "example":{"secrets":{"API_KEY":"example-key"}}
          }}},
          "responses":{
            "200":{
              "description":"The same call with this `Idempotency-Key` made it before.",
              "headers":{"Location":{"$ref":"#/components/headers/Location"}},
              "content":{"application/json":{"schema":{"$ref":"#/components/schemas/Batch"}}}
            },
            "202":{
              "description":"The new batch, whose `retry_of` names the old one.",
              "headers":{"Location":{"$ref":"#/components/headers/Location"}},
              "content":{"application/json":{"schema":{"$ref":"#/components/schemas/Batch"}}}
            },
            "404":{"$ref":"#/components/responses/NotFound"},
            "409":{"$ref":"#/components/responses/Conflict"},
            "410":{"$ref":"#/components/responses/KeyOfGone"},
            "422":{"$ref":"#/components/responses/KeyReused"},
            "507":{"$ref":"#/components/responses/NoSpace"}
          }
        }
      }
    },
    "schemas":{
      "ErrorGroup":{
        "type":"object",
        "required":["count","code","message","first_at","last_at","nodes","examples"],
        "properties":{
          "count":{"type":"integer","minimum":1},
          "code":{"type":"string"},
          "host":{"type":"string"},
          "hosts":{"type":"integer","maximum":1000,"description":"replaces `host` from four hosts on; stops at 1000"},
          "top_hosts":{"type":"array","maxItems":3,"items":{"type":"string"},"description":"the most frequent ones"},
          "http_status":{"type":"integer","description":"what the server answered"},
          "message":{"type":"string","description":"of the first one; numbers and addresses differ"},
          "first_at":{"type":"string","format":"date-time"},
          "last_at":{"type":"string","format":"date-time"},
          "nodes":{"type":"array","maxItems":10,"items":{"type":"string"}},
          "examples":{
            "type":"array","maxItems":3,"items":{"type":"integer","minimum":0},"description":"indexes of tasks"
          }
        }
      }
    }}
    """#
}
