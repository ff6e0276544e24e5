#pragma once
#include <stddef.h>

/// A file of the dashboard, as it is built into the program.
struct PageFile {
  const char *name;
  const unsigned char *bytes;
  size_t count;
};

/// The file at this place; one without a name behind the last one. What it points to lives as long as the program.
struct PageFile page_file(size_t place);
