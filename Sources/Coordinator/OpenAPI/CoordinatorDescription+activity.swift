import Messages

extension CoordinatorDescription {
  /// What tasks turn to, and a batch's last quarter of an hour.
  static let activitySection = #"""
    {"paths":{
      "/hosts":{"get":{
        "operationId":"get_hosts",
        "summary":"what tasks turn to: what each key, or host without one, is allowed, what it has, how it answers",
        "tags":["cluster"],
        "parameters":[
          {
            "name":"limit","in":"query","description":"hosts of a page",
            "schema":{"type":"integer","minimum":1,"maximum":1000,"default":100}
          },
          {
            "name":"after","in":"query","description":"`next` of the page before",
            "schema":{"type":"integer","minimum":0,"default":0}
          }
        ],
        "responses":{"200":{
          "description":"All that tasks wait for or run at, and what was turned to within the last minute. Those \#
    for which most tasks wait come first.",
          "content":{"application/json":{"schema":{
            "type":"object",
            "required":["count","hosts"],
            "properties":{
              "count":{"type":"integer","minimum":0},
              "next":{"type":"integer","minimum":1,"description":"where there are more: `after` of the next page"},
              "hosts":{"type":"array","items":{"$ref":"#/components/schemas/Host"}}
            }
          }},"text/html; charset=utf-8":{"schema":{"type":"string"}}}
        }}
      }},
      "/batches/{id}/activity":{
        "parameters":[
          {
            "name":"id","in":"path","required":true,"description":"the batch's, a UUIDv7",
            "schema":{"$ref":"#/components/schemas/Identifier"}
          }
        ],
        "get":{
          "operationId":"get_batch_activity",
          "summary":"a batch's last quarter of an hour in columns of ten seconds, since this coordinator runs it",
          "tags":["results"],
          "responses":{
            "200":{
              "description":"Column 0 is the oldest; those in which nothing ended are left out.",
              "content":{"application/json":{"schema":{"$ref":"#/components/schemas/Activity"}}}
            },
            "404":{"$ref":"#/components/responses/NotFound"}
          }
        }
      },
      "/batches/{id}/report":{
        "parameters":[
          {
            "name":"id","in":"path","required":true,"description":"the batch's, a UUIDv7",
            "schema":{"$ref":"#/components/schemas/Identifier"}
          }
        ],
        "get":{
          "operationId":"get_batch_report",
          "summary":"all that is known of a batch, as a page that needs no server",
          "tags":["results"],
          "responses":{
            "200":{
              "description":"A file to keep.",
              "headers":{"Content-Disposition":{"schema":{"type":"string"},"description":"names it"}},
              "content":{"text/html; charset=utf-8":{"schema":{"type":"string"}}}
            },
            "404":{"$ref":"#/components/responses/NotFound"}
          }
        }
      }
    },
    "schemas":{
      "Host":{
        "type":"object",
        "required":[
          "key","allowed","started_per_s","running","waiting","p50_ms","p99_ms","failures_per_min","status_429_per_min",
          "status_503_per_min","batch"
        ],
        "properties":{
          "key":{"type":"string","description":"the tasks' key, or their host where they have none"},
          "allowed":{"anyOf":[{"$ref":"#/components/schemas/TaskLimit"},{"type":"null"}],"description":"null: all"},
          "started_per_s":{"type":"number","minimum":0,"description":"attempts, over the last minute or less"},
          "running":{"type":"integer","minimum":0},
          "waiting":{"type":"integer","minimum":0},
          "p50_ms":{"type":["number","null"],"minimum":0,"description":"of the last minute's attempts"},
          "p99_ms":{"type":["number","null"],"minimum":0},
          "failures_per_min":{"type":"integer","minimum":0},
          "status_429_per_min":{"type":"integer","minimum":0},
          "status_503_per_min":{"type":"integer","minimum":0},
          "batch":{
            "$ref":"#/components/schemas/Identifier",
            "description":"the latest; while it runs, its `limits` can be changed"
          }
        }
      },
      "Activity":{
        "type":"object",
        "required":["column_s","columns","until","hosts","other_hosts","outcomes","marks","oldest","nodes"],
        "properties":{
          "column_s":{"const":10},
          "columns":{"const":90},
          "until":{"type":"string","format":"date-time","description":"the end of the last column"},
          "hosts":{"type":"array","maxItems":20,"description":"the busiest first","items":{
            "type":"object",
            "required":["host","tasks","cells"],
            "properties":{
              "host":{"type":["string","null"],"description":"or the key; null for tasks that name neither"},
              "tasks":{"type":"integer","minimum":0,"description":"attempts that ended"},
              "cells":{
                "type":"array","items":{"type":"array","minItems":5,"maxItems":5,"items":{"type":"number"}},
                "description":"column, median and 90th percentile in ms, attempts, failures"
              }
            }
          }},
          "other_hosts":{"type":"integer","minimum":0,"description":"attempts at hosts that are not listed"},
          "outcomes":{
            "type":"array","items":{"type":"array","minItems":5,"maxItems":5,"items":{"type":"integer","minimum":0}},
            "description":"column, and tasks that ended ok, error, cancelled, unknown"
          },
          "marks":{"type":"array","description":"what may explain a change","items":{
            "type":"object",
            "required":["at","kind"],
            "properties":{
              "at":{"type":"string","format":"date-time"},
              "kind":{"enum":["node_joined","node_left","node_died","paused","resumed","limit_changed"]},
              "node":{"type":"string"}
            }
          }},
          "oldest":{"type":"array","maxItems":20,"description":"attempts that have run longest","items":{
            "type":"object",
            "required":["index","node","running_s"],
            "properties":{
              "index":{"type":"integer","minimum":0},
              "id":{"type":"string"},
              "node":{"type":"string"},
              "host":{"type":"string"},
              "running_s":{"type":"number","minimum":0}
            }
          }},
          "nodes":{"type":"array","maxItems":20,"description":"those first that differ most","items":{
            "type":"object",
            "required":["node","tasks","mean_ms","error_percent"],
            "properties":{
              "node":{"type":"string"},
              "tasks":{"type":"integer","minimum":1,"description":"attempts that were a task's last"},
              "mean_ms":{"type":"number","minimum":0},
              "error_percent":{"type":"number","minimum":0,"maximum":100}
            }
          }}
        }
      }
    }}
    """#
}
