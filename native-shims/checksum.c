/* The Internet checksum's sum (RFC 1071), in the vectors that every supported processor has (SSE2, NEON). */
#include "exchange.h"

#include <string.h>

static uint64_t load64(const uint8_t *p) {
  uint64_t v;
  memcpy(&v, p, sizeof v);
  return v;
}

typedef uint64_t lanes __attribute__((vector_size(16)));

static lanes load_lanes(const uint8_t *p) {
  lanes v;
  memcpy(&v, p, sizeof v);
  return v;
}

static uint64_t halves(uint64_t v) { return (v & 0xffffffffu) + (v >> 32); }

static uint16_t fold(uint64_t sum) {
  while (sum >> 16) sum = (sum & 0xffff) + (sum >> 16);
  return (uint16_t)sum;
}

static uint16_t network_order(uint16_t v) {
  const uint16_t probe = 1;
  uint8_t first;
  memcpy(&first, &probe, 1);
  return first == 1 ? (uint16_t)(v << 8 | v >> 8) : v;
}

/*
 * RFC 1071 section 2 (B): the sum does not depend on the byte order, so the loop adds in the machine's order and only
 * the folded result is swapped. 32-bit halves added to 64-bit accumulators cannot overflow below 2^34 bytes.
 */
uint16_t checksum_sum(const uint8_t *bytes, size_t length, uint32_t initial) {
  lanes whole = {0}, high = {0};
  for (; length >= 64; bytes += 64, length -= 64) {
    const lanes a = load_lanes(bytes), b = load_lanes(bytes + 16), c = load_lanes(bytes + 32), d = load_lanes(bytes + 48);
    whole += (a + b) + (c + d);
    high += ((a >> 32) + (b >> 32)) + ((c >> 32) + (d >> 32));
  }
  /* `whole` has wrapped, but without the high halves it is the exact sum of the low ones. That saves a mask per load. */
  const lanes both = whole - (high << 32) + high;
  uint64_t sum = both[0] + both[1];
  for (; length >= 8; bytes += 8, length -= 8) sum += halves(load64(bytes));
  for (size_t i = 0; i < length; i++) sum += network_order((uint16_t)(bytes[i] << (i & 1 ? 0 : 8)));
  return fold((uint64_t)network_order(fold(sum)) + initial);
}
