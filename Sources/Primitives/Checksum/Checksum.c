#include "Checksum.h"

#include <string.h>

// CRC-32C and gzip's CRC-32. This is C because Swift cannot use the CPU's CRC instructions. On CPUs without them, eight
// lookup tables process eight bytes per step ("slicing by 8": Kounavis, Berry, 2005), at about 2 GB/s.

static uint32_t castagnoli[8][256], gzip[8][256];

static void fill(uint32_t tables[8][256], uint32_t polynomial) {
  for (uint32_t byte = 0; byte < 256; byte++) {
    uint32_t crc = byte;
    for (int bit = 0; bit < 8; bit++) crc = crc >> 1 ^ (crc & 1 ? polynomial : 0);
    tables[0][byte] = crc;
  }
  for (int table = 1; table < 8; table++)
    for (int byte = 0; byte < 256; byte++) {
      uint32_t crc = tables[table - 1][byte];
      tables[table][byte] = crc >> 8 ^ tables[0][crc & 0xff];
    }
}

__attribute__((constructor)) static void fill_tables(void) {
  fill(castagnoli, 0x82f63b78);
  fill(gzip, 0xedb88320);
}

static uint64_t word_at(const uint8_t *bytes) {
  uint64_t word;
  memcpy(&word, bytes, sizeof word);
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
  word = __builtin_bswap64(word);
#endif
  return word;
}

static uint32_t by_tables(uint32_t tables[8][256], uint32_t crc, const uint8_t *bytes, size_t count) {
  for (; count >= 8; bytes += 8, count -= 8) {
    uint64_t word = word_at(bytes) ^ crc;
    crc = 0;
    for (int place = 0; place < 8; place++) crc ^= tables[7 - place][word >> 8 * place & 0xff];
  }
  while (count--) crc = crc >> 8 ^ tables[0][(crc ^ *bytes++) & 0xff];
  return crc;
}

#if defined(__x86_64__)
#include <immintrin.h>

__attribute__((target("sse4.2"))) static uint32_t by_instruction(uint32_t before, const uint8_t *bytes, size_t count) {
  uint64_t crc = before;
  for (; count >= 8; bytes += 8, count -= 8) crc = _mm_crc32_u64(crc, word_at(bytes));
  while (count--) crc = _mm_crc32_u8((uint32_t)crc, *bytes++);
  return (uint32_t)crc;
}

static int has_instruction(void) { return __builtin_cpu_supports("sse4.2"); }

// x86 has no instruction for gzip's polynomial. Carry-less multiplication folds 64 bytes into the next 64 without
// changing the remainder (Gopal et al.: "Fast CRC Computation for Generic Polynomials Using PCLMULQDQ", 2009).
__attribute__((target("pclmul")))
static uint32_t gzip_by_instruction(uint32_t crc, const uint8_t *bytes, size_t count) {
  if (count >= 128) {
    // x^480 and x^544 modulo the polynomial, reflected.
    const __m128i factors = _mm_set_epi64x(0x1c6e41596, 0x154442bd4);
    __m128i sums[4];
    memcpy(sums, bytes, sizeof sums);
    sums[0] ^= _mm_cvtsi32_si128((int)crc);
    for (bytes += 64, count -= 64; count >= 64; bytes += 64, count -= 64)
#pragma unroll
      for (int lane = 0; lane < 4; lane++)
        sums[lane] = _mm_clmulepi64_si128(sums[lane], factors, 0x00) ^ _mm_clmulepi64_si128(sums[lane], factors, 0x11) ^
                     _mm_loadu_si128((const __m128i_u *)bytes + lane);
    uint8_t folded[64];
    memcpy(folded, sums, sizeof folded);
    crc = by_tables(gzip, 0, folded, sizeof folded);
  }
  return by_tables(gzip, crc, bytes, count);
}

static int has_gzip_instruction(void) { return __builtin_cpu_supports("pclmul"); }
#elif defined(__aarch64__) && defined(__linux__)
#include <arm_acle.h>
#include <sys/auxv.h>

__attribute__((target("crc"))) static uint32_t by_instruction(uint32_t crc, const uint8_t *bytes, size_t count) {
  for (; count >= 8; bytes += 8, count -= 8) crc = __crc32cd(crc, word_at(bytes));
  while (count--) crc = __crc32cb(crc, *bytes++);
  return crc;
}

// Bit 7 is HWCAP_CRC32.
static int has_instruction(void) { return getauxval(AT_HWCAP) >> 7 & 1; }

__attribute__((target("crc"))) static uint32_t gzip_by_instruction(uint32_t crc, const uint8_t *bytes, size_t count) {
  for (; count >= 8; bytes += 8, count -= 8) crc = __crc32d(crc, word_at(bytes));
  while (count--) crc = __crc32b(crc, *bytes++);
  return crc;
}

#define has_gzip_instruction has_instruction
#else
#define by_instruction(...) 0u
#define gzip_by_instruction(...) 0u
#define has_instruction() 0
#define has_gzip_instruction() 0
#endif

uint32_t checksum_crc32c(uint32_t before, const void *bytes, size_t count) {
  return ~(has_instruction() ? by_instruction(~before, bytes, count) : by_tables(castagnoli, ~before, bytes, count));
}

uint32_t checksum_crc32c_by_tables(uint32_t before, const void *bytes, size_t count) {
  return ~by_tables(castagnoli, ~before, bytes, count);
}

uint32_t checksum_crc32(uint32_t before, const void *bytes, size_t count) {
  if (has_gzip_instruction()) return ~gzip_by_instruction(~before, bytes, count);
  return checksum_crc32_by_tables(before, bytes, count);
}

uint32_t checksum_crc32_by_tables(uint32_t before, const void *bytes, size_t count) {
  return ~by_tables(gzip, ~before, bytes, count);
}
