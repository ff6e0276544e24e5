#define _GNU_SOURCE
#include "JSONScan.h"

#include <string.h>

// SIMD routines that validate, skip and escape JSON strings.
//
// Strings that contain HTML have a quote or a line break every few bytes, so a search that restarts at each of them is
// slow. These loops turn a block of 64 bytes into bit masks instead (Langdale, Lemire: "Parsing Gigabytes of JSON per
// Second", 2019). They are C because Swift's SIMD types cannot produce such a mask. The vectors compile to baseline
// SSE2 or NEON.

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "bit n of a mask must stand for byte n");

// UTF-8 validation of a block also reads the `lookbehind` bytes before the block.
enum { block = 64, lookbehind = 3 };

typedef uint8_t vector __attribute__((ext_vector_type(16)));
typedef int8_t matches __attribute__((ext_vector_type(16)));
typedef bool bits __attribute__((ext_vector_type(16)));

#define INLINE static inline __attribute__((always_inline))

INLINE vector load(const uint8_t *bytes) {
  vector loaded;
  memcpy(&loaded, bytes, sizeof loaded);
  return loaded;
}

INLINE uint64_t pack(matches found) { return __builtin_bit_cast(uint16_t, __builtin_convertvector(found, bits)); }

// Bit n of the result is set if `condition` holds for byte n of the block, which `condition` refers to as `c`.
#define MASK(bytes, condition)                                       \
  ({                                                                 \
    uint64_t mask = 0;                                               \
    _Pragma("unroll") for (int lane = 0; lane < block; lane += 16) { \
      vector c = load((bytes) + lane);                               \
      mask |= pack((matches)(condition)) << lane;                    \
    }                                                                \
    mask;                                                            \
  })

// Also checks the lookbehind bytes, where a multibyte sequence may have begun.
INLINE bool is_ascii(const uint8_t *bytes) {
  vector all = load(bytes - lookbehind) | load(bytes) | load(bytes + 16) | load(bytes + 32) | load(bytes + 48);
  return !pack((matches)(all >= 0x80));
}

// Table 3-7 of the Unicode standard, as conditions on each byte and the three before it.
static bool is_utf8(const uint8_t *bytes) {
  matches errors = 0;
  for (const uint8_t *at = bytes; at < bytes + block; at += 16) {
    vector c = load(at), previous = load(at - 1);
    errors |= (matches)(((previous >= 0xc0) | (load(at - 2) >= 0xe0) | (load(at - 3) >= 0xf0)) ^ ((c & 0xc0) == 0x80));
    errors |= (matches)((c > 0xf4) | ((c & 0xfe) == 0xc0));
    errors |= (matches)(((previous == 0xe0) & (c < 0xa0)) | ((previous == 0xed) & (c >= 0xa0)));
    errors |= (matches)(((previous == 0xf0) & (c < 0x90)) | ((previous == 0xf4) & (c >= 0x90)));
  }
  return !pack(errors);
}

typedef uint8_t padded_block[lookbehind + 2 * block];

// Returns the block at `offset`, such that its lookbehind and the following block are readable. Near either end of the
// input, returns a copy padded with spaces, which need no escaping and make a truncated last character invalid.
INLINE const uint8_t *block_at(const uint8_t *bytes, size_t count, size_t offset, padded_block padded) {
  size_t left = count - offset;
  if (offset > 0 && left >= 2 * block) return bytes + offset;
  size_t before = offset > 0 ? lookbehind : 0, length = before + (left < block ? left : block);
  memset(padded, ' ', sizeof(padded_block));
  if (length > 0) memcpy(padded + lookbehind - before, bytes + offset - before, length);
  return padded + lookbehind;
}

bool jsonscan_is_utf8(const uint8_t *bytes, size_t count, bool *has_non_ascii) {
  padded_block padded;
  for (size_t offset = 0; offset <= count; offset += block) {
    const uint8_t *at = block_at(bytes, count, offset, padded);
    if (is_ascii(at)) continue;
    *has_non_ascii = true;
    if (!is_utf8(at)) return false;
  }
  return true;
}

// Returns the mask of the bytes that a backslash escapes. `carry` is 1 if the block's first byte is escaped, and is
// updated for the next block.
INLINE uint64_t escaped_by(uint64_t backslashes, uint64_t *carry) {
  const uint64_t even = 0x5555555555555555;
  backslashes &= ~*carry;
  // Adding a run's lowest bit clears that run of backslashes. Within a run, every other backslash begins an escape.
  uint64_t even_runs = backslashes & ~(backslashes + (backslashes & ~(backslashes << 1) & even));
  uint64_t escapes = (even_runs & even) | (backslashes & ~even_runs & ~even);
  uint64_t escaped = escapes << 1 | *carry;
  *carry = escapes >> 63;
  return escaped;
}

// Whether `bytes`, which follow a backslash, are a valid `/`, `b`, `f` or `u` escape. Surrogates are left to the scalar
// parser.
static bool is_rare_escape(const uint8_t *bytes, size_t count) {
  if (*bytes != 'u') return *bytes == '/' || *bytes == 'b' || *bytes == 'f';
  if (count < 5) return false;
  for (int digit = 1; digit < 5; digit++)
    if ((uint8_t)(bytes[digit] - '0') > 9 && (uint8_t)((bytes[digit] | 0x20) - 'a') > 5) return false;
  return (bytes[1] | 0x20) != 'd' || bytes[2] < '8';
}

size_t jsonscan_validate(const uint8_t *bytes, size_t count, size_t start) {
  if (start < lookbehind) return start;
  size_t offset = start;
  uint64_t carry = 0;
  for (; offset + block <= count; offset += block) {
    const uint8_t *at = bytes + offset;
    if (!is_ascii(at) && !is_utf8(at)) break;
    uint64_t quotes = MASK(at, c == '"'), backslashes = MASK(at, c == '\\');
    uint64_t escaped = escaped_by(backslashes, &carry);
    uint64_t rare = escaped & ~(quotes | backslashes | MASK(at, (c == 'n') | (c == 't') | (c == 'r')));
    for (uint64_t stops = rare | (quotes & ~escaped) | MASK(at, c < 0x20); stops; stops &= stops - 1) {
      int bit = __builtin_ctzll(stops);
      if (!(escaped >> bit & 1)) return offset + bit;
      if (!is_rare_escape(at + bit, count - offset - bit)) return offset + bit - 1;
    }
  }
  if (carry) return offset - 1;
  // The last character may be incomplete.
  while (offset > start && (bytes[offset - 1] & 0xc0) == 0x80) offset--;
  return offset > start && bytes[offset - 1] >= 0xc0 ? offset - 1 : offset;
}

size_t jsonscan_skip(const uint8_t *bytes, size_t count, size_t offset) {
  uint64_t carry = 0;
  for (; offset + block <= count; offset += block) {
    uint64_t ends = MASK(bytes + offset, c == '"') & ~escaped_by(MASK(bytes + offset, c == '\\'), &carry);
    if (ends) return offset + __builtin_ctzll(ends);
  }
  return offset - carry;
}

static const uint8_t short_escapes[256] = {
    ['"'] = '"', ['\\'] = '\\', ['\b'] = 'b', ['\f'] = 'f', ['\n'] = 'n', ['\r'] = 'r', ['\t'] = 't'};

// Each run of unescaped bytes is copied with a fixed length, which avoids a branch. This function therefore reads and
// writes up to one block past the end.
INLINE uint8_t *escape_block(const uint8_t *bytes, uint8_t *output) {
  memcpy(output, bytes, block);
  for (uint64_t found = MASK(bytes, (c < 0x20) | (c == '"') | (c == '\\')); found; found &= found - 1) {
    int bit = __builtin_ctzll(found);
    uint8_t byte = bytes[bit], letter = short_escapes[byte];
    output[bit] = '\\';
    if (__builtin_expect(letter != 0, 1)) {
      output[bit + 1] = letter;
      output += 1;
    } else {
      memcpy(output + bit + 1, byte < 0x10 ? "u000" : "u001", 4);
      output[bit + 5] = "0123456789abcdef"[byte & 0xf];
      output += 5;
    }
    memcpy(output + bit + 1, bytes + bit + 1, block);
  }
  return output + block;
}

size_t jsonscan_escape(const uint8_t *bytes, size_t count, uint8_t *output, size_t capacity, jsonscan_escaping *state) {
  uint8_t *end = output;
  padded_block padded;
  size_t offset = state->consumed;
  for (; capacity - (size_t)(end - output) >= jsonscan_escape_capacity; offset += block) {
    size_t left = count - offset;
    const uint8_t *at = block_at(bytes, count, offset, padded);
    if (!is_ascii(at)) {
      state->has_non_ascii = true;
      if (!is_utf8(at)) {
        state->is_done = state->is_invalid = true;
        break;
      }
    }
    end = escape_block(at, end);
    if (left < block) {
      end -= block - left;
      offset = count;
      state->is_done = true;
      break;
    }
  }
  state->consumed = offset;
  return (size_t)(end - output);
}

bool jsonscan_has_line_break(const uint8_t *bytes, size_t count) {
  return count > 0 && (memchr(bytes, '\n', count) || memchr(bytes, '\r', count));
}

// Compares the needle's first and middle bytes at 16 offsets at once. The last byte would be a poor filter, because it
// is often a quote, and quotes are frequent in JSON.
INLINE const uint8_t *find_in_vector(const uint8_t *at, const uint8_t *needle, size_t count) {
  uint64_t found = pack((matches)((load(at) == needle[0]) & (load(at + count / 2) == needle[count / 2])));
  for (; __builtin_expect(found != 0, 0); found &= found - 1)
    if (memcmp(at + __builtin_ctzll(found), needle, count) == 0) return at + __builtin_ctzll(found);
  return NULL;
}

static const uint8_t *find_short(const uint8_t *bytes, size_t count, const uint8_t *needle, size_t needle_count) {
  // The last vector ends at the last offset at which the needle fits, and overlaps the one before.
  const uint8_t *last = bytes + count - needle_count + 1 - sizeof(vector), *found;
  for (; bytes < last; bytes += sizeof(vector))
    if ((found = find_in_vector(bytes, needle, needle_count))) return found;
  return find_in_vector(last, needle, needle_count);
}

size_t jsonscan_find(const uint8_t *bytes, size_t count, const uint8_t *needle, size_t needle_count) {
  // `memmem` builds a table first, which costs more than searching an input as short as one task's JSON.
  bool is_short = needle_count > 0 && needle_count <= sizeof(vector) && count >= needle_count + sizeof(vector);
  const uint8_t *found =
      is_short ? find_short(bytes, count, needle, needle_count) : memmem(bytes, count, needle, needle_count);
  return found ? (size_t)(found - bytes) : count;
}
