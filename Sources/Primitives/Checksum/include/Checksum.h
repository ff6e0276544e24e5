#pragma once

#include <stddef.h>
#include <stdint.h>

/// CRC-32C (Castagnoli), reflected, as in RFC 3720, section 12.1.
///
/// `before` is the checksum of the preceding bytes, or 0 at the start.
uint32_t checksum_crc32c(uint32_t before, const void *bytes, size_t count);

/// The portable fallback of `checksum_crc32c`.
uint32_t checksum_crc32c_by_tables(uint32_t before, const void *bytes, size_t count);

/// The CRC-32 of gzip: RFC 1952, section 8.
uint32_t checksum_crc32(uint32_t before, const void *bytes, size_t count);

/// The portable fallback of `checksum_crc32`.
uint32_t checksum_crc32_by_tables(uint32_t before, const void *bytes, size_t count);
