/* Fields of the headers that split.c and join.c rewrite. */
#ifndef PUTNEXT_HEADERS_H
#define PUTNEXT_HEADERS_H

#include "exchange.h"

/* The virtio header (linux/virtio_net.h), whose numbers are little-endian. */
enum { VIRTIO_BYTES = 10, GSO_TYPE = 1, HEADER_LENGTH = 2, GSO_SIZE = 4, CSUM_START = 6, CSUM_OFFSET = 8 };
enum { NEEDS_CSUM = 1, GSO_TCPV4 = 1, GSO_TCPV6 = 4, GSO_UDP = 5 };
enum { IPV4_BYTES = 20, IPV6_BYTES = 40 };

static inline uint32_t get16(const uint8_t *p) { return (uint32_t)p[0] << 8 | p[1]; }
static inline size_t get16le(const uint8_t *p) { return (size_t)p[1] << 8 | p[0]; }
static inline void put16(uint8_t *p, size_t v) { p[0] = (uint8_t)(v >> 8), p[1] = (uint8_t)v; }
static inline void put16le(uint8_t *p, size_t v) { p[1] = (uint8_t)(v >> 8), p[0] = (uint8_t)v; }

static inline void put_checksum(uint8_t *field, const uint8_t *bytes, size_t length, uint32_t initial) {
  put16(field, 0);
  put16(field, (uint16_t)~checksum_sum(bytes, length, initial));
}

#endif
