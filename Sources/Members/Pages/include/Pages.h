#pragma once
#include <stddef.h>

/// A dashboard file (HTML, CSS, JavaScript or SVG) that is embedded in the executable.
struct PageFile {
  const char *name;
  const unsigned char *bytes;
  size_t count;
};

/// Returns the file at this index. Past the last file, `name` is NULL. The pointers have static storage duration.
struct PageFile page_file(size_t index);
