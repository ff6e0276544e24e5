#pragma once
#include <stddef.h>

/// An embedded fragment of an OpenAPI document. Both strings are NUL-terminated and have static storage.
struct OpenAPIFile {
  /// Relative to this target's directory, such as `node/tasks.json`.
  const char *path;
  const unsigned char *json;
};

/// The file at this index. Past the last file, both pointers are NULL.
struct OpenAPIFile openapi_file(size_t index);
