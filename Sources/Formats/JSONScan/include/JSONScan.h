#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// Validates the contents of a JSON string from `start`, which must be a boundary between characters or escapes.
///
/// Returns a later boundary up to which all is valid. It stops no later than at the closing quote, a surrogate escape
/// or an error, and may stop early: the caller's scalar parser decides what comes next.
size_t jsonscan_validate(const uint8_t *bytes, size_t count, size_t start);

/// The same for a string that is known to be valid. The returned offset is not within a two-byte escape.
size_t jsonscan_skip(const uint8_t *bytes, size_t count, size_t start);

/// The progress of `jsonscan_escape`. Starts as all zeros.
typedef struct {
  size_t consumed;
  bool is_done;
  bool is_invalid;
  bool has_non_ascii;
} jsonscan_escaping;

/// The output capacity with which `jsonscan_escape` always makes progress.
enum { jsonscan_escape_capacity = 7 * 64 };

/// Validates UTF-8 and writes it as the contents of a JSON string, until it is done or the output is nearly full.
///
/// Returns the number of bytes written.
size_t jsonscan_escape(const uint8_t *bytes, size_t count, uint8_t *output, size_t capacity, jsonscan_escaping *state);

/// The offset of the first occurrence of `needle`, or `count` if there is none.
size_t jsonscan_find(const uint8_t *bytes, size_t count, const uint8_t *needle, size_t needle_count);
