extension NodeDescription {
  /// `/code/{hash}`: what coordinators upload for `python.call` tasks.
  static let codeSection = #"""
    {"paths":{"/code/{hash}":{
      "parameters":[{
        "name":"hash","in":"path","required":true,"description":"the SHA-256 of the code",
        "schema":{"type":"string","pattern":"^[0-9a-f]{64}$"}
      }],
      "get":{
        "operationId":"get_code",
        "summary":"whether this node has the code; it then keeps it for another hour",
        "tags":["shards"],
        "responses":{"204":{"description":"It has the code."},"404":{"$ref":"#/components/responses/NotFound"}}
      },
      "put":{
        "operationId":"put_code",
        "summary":"stores code; a node without `--python` responds with 404",
        "tags":["shards"],
        "requestBody":{"required":true,"content":{"application/octet-stream":{"schema":{"type":"string"}}}},
        "responses":{"204":{"description":"It has the code."},"404":{"$ref":"#/components/responses/NotFound"}}
      }
    }}}
    """#
}
