extension CoordinatorDescription {
  /// The page for people, and the stream that it lives on.
  static let dashboardSection = #"""
    {"paths":{
      "/":{"get":{
        "operationId":"get_dashboard",
        "summary":"the dashboard, for a browser",
        "tags":["cluster"],
        "responses":{"200":{
          "description":"A page that loads its files from `/assets`, and shows the view of whatever path it stands at.",
          "content":{"text/html; charset=utf-8":{"schema":{"type":"string"}}}
        }}
      }},
      "/assets/{name}":{
        "parameters":[
          {"name":"name","in":"path","required":true,"description":"a file of the page","schema":{"type":"string"}}
        ],
        "get":{
          "operationId":"get_asset",
          "summary":"a file of the dashboard",
          "tags":["cluster"],
          "responses":{
            "200":{
              "description":"The file.",
              "content":{
                "image/svg+xml":{"schema":{"type":"string"}},
                "text/css; charset=utf-8":{"schema":{"type":"string"}},
                "text/javascript; charset=utf-8":{"schema":{"type":"string"}}
              }
            },
            "404":{"$ref":"#/components/responses/NotFound"}
          }
        }
      },
      "/events":{"get":{
        "operationId":"get_events",
        "summary":"the whole cluster as server-sent events, one a second",
        "description":"The first has everything; later ones what changed, of `batches` and `nodes` the changed rows.",
        "tags":["cluster"],
        "responses":{"200":{
          "description":"Events until the reader goes.",
          "content":{"text/event-stream":{
            "schema":{"type":"string","description":"WHATWG HTML, section 9.2"},
            "x-data":{"$ref":"#/components/schemas/Frame"}
          }}
        }}
      }}
    },
    "schemas":{
      "Frame":{
        "type":"object",
        "required":["at"],
        "properties":{
          "at":{"type":"string","format":"date-time"},
          "full":{"const":true},
          "cluster":{
            "type":"object",
            "required":["name","version","draining","journal"],
            "properties":{
              "name":{"type":"string","description":"the coordinator's"},
              "version":{"type":"string"},
              "draining":{"type":"boolean"},
              "journal":{"type":["string","null"],"description":"its trouble"}
            }
          },
          "tasks":{
            "$ref":"#/components/schemas/TaskCounts",
            "description":"of the batches that run and those that ended within the last five minutes"
          },
          "waiting":{
            "type":"object","additionalProperties":{"type":"integer","minimum":1},
            "description":"`queued` of the running batches by reason, as `waiting_for` names them"
          },
          "rate_per_s":{"type":"number","minimum":0,"description":"results a second"},
          "rates":{
            "type":"array","items":{"type":"number","minimum":0},
            "description":"the same for each five seconds of the last five minutes, the oldest first"
          },
          "problems":{
            "type":"array","maxItems":3,"items":{"$ref":"#/components/schemas/ClusterProblem"},
            "description":"what holds up most tasks, the worst first"
          },
          "batches":{
            "type":"object",
            "required":["count","rows"],
            "properties":{
              "count":{"type":"integer","minimum":0,"description":"of all that are kept"},
              "rows":{
                "type":"array","maxItems":20,"items":{"$ref":"#/components/schemas/BatchRow"},
                "description":"those that run, then the newest of the others"
              },
              "gone":{
                "type":"array","items":{"$ref":"#/components/schemas/Identifier"},
                "description":"rows that are listed no longer"
              }
            }
          },
          "nodes":{
            "type":"array",
            "items":{"type":"array","minItems":4,"maxItems":4,"items":{"type":"integer","minimum":0}},
            "description":"place, state (alive, slow, draining, suspect, dead, left), load in percent, lag in ms"
          },
          "names":{
            "type":["array","object"],"items":{"type":["string","null"]},
            "additionalProperties":{"type":["string","null"]},
            "description":"the node at each place, null where there is none; later new ones by their place"
          }
        }
      },
      "TaskCounts":{
        "description":"`total` is the sum of the others.",
        "type":"object",
        "required":["total","ok","error","cancelled","unknown","running","queued"],
        "properties":{
          "total":{"type":"integer","minimum":0},
          "ok":{"type":"integer","minimum":0},
          "error":{"type":"integer","minimum":0},
          "cancelled":{"type":"integer","minimum":0},
          "unknown":{"type":"integer","minimum":0},
          "running":{"type":"integer","minimum":0},
          "queued":{"type":"integer","minimum":0}
        }
      },
      "BatchRow":{
        "allOf":[{"$ref":"#/components/schemas/TaskCounts"}],
        "type":"object",
        "required":["id","state","paused","rate_per_s","eta_s"],
        "properties":{
          "id":{"$ref":"#/components/schemas/Identifier"},
          "name":{"type":"string","description":"its first 80 letters"},
          "state":{"$ref":"#/components/schemas/BatchState"},
          "paused":{"type":"boolean"},
          "added":{"type":"integer","minimum":1,"description":"how many of `total` were added by results"},
          "rate_per_s":{"type":"number","minimum":0},
          "eta_s":{"type":["number","null"],"minimum":0},
          "waiting_for":{"$ref":"#/components/schemas/WaitingFor"},
          "errors_top":{"type":"string","description":"its most frequent failure: the code, and at which host"}
        }
      },
      "ClusterProblem":{
        "type":"object",
        "required":["kind","tasks","since","ends_in_s"],
        "properties":{
          "kind":{
            "enum":["task_type","where","limit","node","journal","errors","retries","dns","host_down","silent"],
            "description":"`errors`: over 1 % of a minute's results; `silent`: tasks run, and none ended for a minute"
          },
          "tasks":{"type":"integer","minimum":0,"description":"that it holds up"},
          "since":{"type":"string","format":"date-time"},
          "ends_in_s":{"type":["number","null"],"minimum":0,"description":"null: nobody can say"},
          "batch":{"$ref":"#/components/schemas/Identifier","description":"the one with most of the tasks"},
          "name":{"type":"string","description":"the batch's"},
          "type":{"type":"string"},
          "tags":{"type":"object","additionalProperties":{"type":"string"}},
          "key":{"type":"string"},
          "rate_per_s":{"type":"number"},
          "concurrency":{"type":"integer"},
          "auto":{"const":true},
          "outage_timeout_s":{"type":"number"},
          "node":{"type":"string"},
          "state":{"enum":["slow","suspect"]},
          "text":{"type":"string"},
          "code":{"type":"string"},
          "host":{"type":"string"},
          "http_status":{"type":"integer"},
          "per_minute":{"type":"integer","minimum":1}
        }
      }
    }}
    """#
}
