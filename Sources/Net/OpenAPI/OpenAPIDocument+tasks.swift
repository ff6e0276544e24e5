extension OpenAPIDocument {
  /// What a task may say and how it may fail, the same for every role.
  package static let taskSection = #"""
    {"schemas":{
      "TaskFields":{
        "description":"The fields of a task; null counts as absent, but for `args`.",
        "type":"object",
        "additionalProperties":false,
        "properties":{
          "task":{"type":["string","null"],"description":"a task type's name"},
          "args":{"description":"its arguments","default":{}},
          "id":{"type":["string","null"],"description":"the submitter's own name for it; need not be unique"},
          "key":{"type":["string","null"],"description":"tasks with one key go to one node; for coordinators"},
          "limit":{"anyOf":[{"$ref":"#/components/schemas/TaskLimit"},{"type":"null"}]},
          "timeout_s":{
            "type":["number","null"],"exclusiveMinimum":0,"maximum":2592000,
            "description":"a limit on one attempt; the default is the task type's"
          },
          "start_at":{"type":["string","null"],"format":"date-time","description":"it acts no earlier than this"},
          "meta":{"description":"any JSON, repeated in its result"},
          "once":{
            "type":["string","null"],"description":"a batch takes only the first task with this text; not a default"
          },
          "deadline_s":{
            "type":["number","null"],"minimum":0.001,"maximum":2592000,
            "description":"a limit on the whole task, all waits and attempts, from its acceptance"
          },
          "delay_s":{
            "type":["number","null"],"minimum":0,"maximum":2592000,"default":0,
            "description":"not begun before so many seconds after its acceptance"
          },
          "where":{
            "anyOf":[{"$ref":"#/components/schemas/NodeTags"},{"type":"null"}],
            "description":"only nodes that have all these tags; for coordinators"
          },
          "attempts":{
            "type":["integer","null"],"minimum":1,"maximum":1000,"default":1,
            "description":"how many may be made in all, with exponential backoff and full jitter between"
          },
          "repeatable":{
            "type":["boolean","null"],
            "description":"may it run again when nobody knows whether it took effect? The default is the task type's"
          },
          "priority":{
            "type":["integer","null"],"minimum":-100,"maximum":100,"default":0,
            "description":"higher is sent first; for coordinators"
          }
        }
      },
      "NodeTags":{
        "type":"object","minProperties":1,"maxProperties":16,"additionalProperties":{"type":"string","maxLength":256}
      },
      "TaskLimit":{
        "description":"Politeness, for all tasks with one `key` in the whole cluster; a node alone heeds none.",
        "type":"object",
        "minProperties":1,
        "additionalProperties":false,
        "properties":{
          "rate_per_s":{"type":"number","minimum":0.00001,"maximum":1000000},
          "concurrency":{"type":"integer","minimum":1,"maximum":9223372036854775807},
          "auto":{"const":true,"description":"Adapts to the host; `rate_per_s` and `concurrency` are then ceilings."},
          "outage_timeout_s":{
            "description":"How long tasks wait for a host that is down without using attempts.",
            "type":"number","minimum":0.001,"maximum":2592000,"default":600
          }
        },
        "if":{"required":["outage_timeout_s"]},"then":{"required":["auto"]}
      },
      "ErrorCode":{"enum":[
        "timeout","lost","unknown_task","bad_arguments","connect","dns","tls","http_status","too_large","assertion",
        "worker_crashed","rejected","deadline","forbidden_target","internal"
      ]},
      "WorkerReport":{
        "description":"What a worker has reported about the last attempt.",
        "type":"object",
        "properties":{
          "output":{"type":"string","description":"the last 4 KiB that the task has printed"},
          "source":{"type":"string","description":"a fingerprint of the worker's code"}
        }
      },
      "TaskError":{
        "description":"Why a task failed.",
        "type":"object",
        "required":["code","message","retryable"],
        "properties":{
          "code":{"$ref":"#/components/schemas/ErrorCode"},
          "message":{"type":"string","description":"the cause, and the host where there is one"},
          "retryable":{"type":"boolean","description":"whether another attempt may succeed"},
          "pointer":{"type":"string","description":"RFC 6901: the argument at fault"},
          "http":{
            "description":"with http_status: whose answer it was, after redirects, and its status",
            "type":"object","required":["url","status"],
            "properties":{"url":{"type":"string"},"status":{"type":"integer"},
              "body":{"type":"string","description":"the first 4 KiB of the response"}
            }
          },
          "traceback":{"type":"string","description":"from a worker: where the task failed or was interrupted"},
          "exception":{"type":"object","description":"from a worker: the exception's class and data"},
          "may_have_executed":{"type":"boolean","description":"of a non-repeatable task: false is safe to resend"},
          "not_retried":{"enum":["not_repeatable","not_retryable"],"description":"why attempts were left unused"},
          "effect":{"type":"boolean","description":"in a shard's results: whether it may have taken effect"}
        }
      }
    }}
    """#
}
