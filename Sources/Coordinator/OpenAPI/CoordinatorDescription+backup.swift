extension CoordinatorDescription {
  static let backupSection = #"""
    {"paths":{
      "/backup":{"get":{
        "operationId":"get_backup",
        "summary":"a consistent backup of all batches and pools, without secrets; needs the role operate",
        "tags":["process"],
        "responses":{
          "200":{
            "description":"A tar archive for `ignareo restore`. It is complete only if it ends with `checksum`.",
            "headers":{"Content-Disposition":{"schema":{"type":"string"},"description":"names it"}},
            "content":{"application/x-tar":{"schema":{"type":"string"}}}
          },
          "409":{"$ref":"#/components/responses/Conflict"},
          "503":{"$ref":"#/components/responses/Unavailable"}
        }
      }}
    }}
    """#
}
