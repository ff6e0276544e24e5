#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// The offset of the first quote, backslash or control character from `offset`, or `count` if there is none.
///
/// Inline, because most strings end within one or two vectors.
static inline __attribute__((always_inline)) size_t jsonscan_plain_run(const uint8_t *bytes, size_t count,
                                                                       size_t offset, bool stops_at_non_ascii) {
  typedef int8_t vector __attribute__((ext_vector_type(16)));
  typedef bool bits __attribute__((ext_vector_type(16)));
#define STOPS(c) (((c) == '"') | ((c) == '\\') | (stops_at_non_ascii ? (c) < 0x20 : ((c) & ~0x1f) == 0))
#define STOPS_AT(start)                                                    \
  ({                                                                       \
    vector c;                                                              \
    __builtin_memcpy(&c, bytes + (start), sizeof c);                       \
    __builtin_bit_cast(uint16_t, __builtin_convertvector(STOPS(c), bits)); \
  })
  for (; offset + sizeof(vector) <= count; offset += sizeof(vector)) {
    unsigned stops = STOPS_AT(offset);
    if (stops) return offset + (size_t)__builtin_ctz(stops);
  }
  if (count >= sizeof(vector) && offset < count) {
    // The last vector overlaps bytes that were already scanned.
    size_t last = count - sizeof(vector);
    return offset + (size_t)__builtin_ctz((STOPS_AT(last) | 1u << sizeof(vector)) >> (offset - last));
  }
  while (offset < count && !STOPS((int8_t)bytes[offset])) offset++;
  return offset;
#undef STOPS_AT
#undef STOPS
}

/// `memcmp`, for Swift code that does not import the C library.
static inline bool jsonscan_equal(const uint8_t *left, const uint8_t *right, size_t count) {
  return count == 0 || __builtin_memcmp(left, right, count) == 0;
}

/// Whether the bytes contain a line feed or a carriage return.
bool jsonscan_has_line_break(const uint8_t *bytes, size_t count);

/// Validates the contents of a JSON string from `start`, which must be a boundary between characters or escapes.
///
/// Returns a later boundary up to which the contents are valid. Validation stops at the closing quote, a surrogate
/// escape or an error, and may stop earlier. The caller's scalar parser continues from the returned offset.
size_t jsonscan_validate(const uint8_t *bytes, size_t count, size_t start);

/// Like `jsonscan_validate`, but skips over a string that is known to be valid. The returned offset is never inside a
/// two-byte escape.
size_t jsonscan_skip(const uint8_t *bytes, size_t count, size_t start);

/// The progress of `jsonscan_escape`. Starts as all zeros.
typedef struct {
  size_t consumed;
  bool is_done;
  bool is_invalid;
  bool has_non_ascii;
} jsonscan_escaping;

/// The minimum output capacity that guarantees that `jsonscan_escape` makes progress.
enum { jsonscan_escape_capacity = 7 * 64 };

/// Validates UTF-8 and writes it as the contents of a JSON string, until it is done or the output is nearly full.
///
/// Returns the number of bytes written.
size_t jsonscan_escape(const uint8_t *bytes, size_t count, uint8_t *output, size_t capacity, jsonscan_escaping *state);

/// Whether the bytes are valid UTF-8. Sets `has_non_ascii` if any byte is not ASCII.
bool jsonscan_is_utf8(const uint8_t *bytes, size_t count, bool *has_non_ascii);

/// The offset of the first occurrence of `needle`, or `count` if there is none.
size_t jsonscan_find(const uint8_t *bytes, size_t count, const uint8_t *needle, size_t needle_count);
