/*
 * Writes a run of UDP datagrams as one super-packet, which passes the kernel's IP layer once. Datagrams are joined only
 * if the kernel's segmentation gives each back byte for byte. The payload stays where it is.
 */
#include "exchange.h"
#include "headers.h"

#include <netinet/in.h>
#include <string.h>

enum { UDP_BYTES = 8, UDP_LENGTH = 4, UDP_CHECKSUM = 6, HEADERS_MAX = VIRTIO_BYTES + IPV6_BYTES + UDP_BYTES };
enum { IPV4_ID = 4, IPV4_FLAGS = 6, IPV4_DF = 0x4000, IPV4_CHECKSUM = 10, IPV4_SOURCE = 12, IP_BYTES_MAX = 65535 };

static size_t size_of(const struct packet *p) {
  size_t bytes = 0;
  for (int i = 0; i < p->count; i++) bytes += p->iov[i].iov_len;
  return bytes;
}

/* The size of the IP header, for a unicast datagram without options whose checksum is left to the device; else 0. */
static size_t plain_ip_bytes(const struct packet *p) {
  const uint8_t *virtio = p->iov->iov_base, *ip = virtio + VIRTIO_BYTES;
  if (p->iov->iov_len < VIRTIO_BYTES + IPV4_BYTES || get16le(virtio + CSUM_OFFSET) != UDP_CHECKSUM) return 0;
  if (virtio[0] != NEEDS_CSUM || virtio[GSO_TYPE] != 0) return 0;
  const size_t ip_bytes = get16le(virtio + CSUM_START), total = size_of(p) - VIRTIO_BYTES;
  if (p->iov->iov_len < VIRTIO_BYTES + ip_bytes + UDP_BYTES || total == ip_bytes + UDP_BYTES) return 0;
  if (get16(ip + ip_bytes + UDP_LENGTH) != total - ip_bytes) return 0;
  if (ip_bytes == IPV6_BYTES)
    return ip[0] >> 4 == 6 && ip[6] == IPPROTO_UDP && ip[24] != 0xff && get16(ip + 4) == total - ip_bytes ? ip_bytes : 0;
  if (ip_bytes != IPV4_BYTES || ip[0] != 0x45 || ip[9] != IPPROTO_UDP || ip[16] >= 224) return 0;
  /* A router may have to fragment a datagram without DF, which a node cannot do to a super-packet. */
  const int is_whole = get16(ip + IPV4_FLAGS) == IPV4_DF && get16(ip + 2) == total;
  return is_whole && checksum_sum(ip, IPV4_BYTES, 0) == 0xffff ? ip_bytes : 0;
}

/* True if `b` has the headers that the kernel makes from `a` for its segment number `n`. */
static int follows(const uint8_t *a, const uint8_t *b, size_t ip_bytes, int n) {
  if (ip_bytes == IPV6_BYTES) return memcmp(a, b, HEADERS_MAX) == 0;
  if (memcmp(a, b, VIRTIO_BYTES + IPV4_ID) != 0) return 0;
  a += VIRTIO_BYTES;
  b += VIRTIO_BYTES;
  return memcmp(a + IPV4_SOURCE, b + IPV4_SOURCE, IPV4_BYTES - IPV4_SOURCE + UDP_BYTES) == 0 &&
         memcmp(a + IPV4_FLAGS, b + IPV4_FLAGS, IPV4_CHECKSUM - IPV4_FLAGS) == 0 &&
         get16(b + IPV4_ID) == ((get16(a + IPV4_ID) + (uint32_t)n) & 0xffff) && checksum_sum(b, IPV4_BYTES, 0) == 0xffff;
}

int datagram_run(const struct packet *packets, int count) {
  const size_t ip_bytes = count > 1 ? plain_ip_bytes(packets) : 0;
  if (ip_bytes == 0) return 1;
  const size_t headers = VIRTIO_BYTES + ip_bytes + UDP_BYTES, size = size_of(packets);
  int n = 1;
  for (; n < count && headers + (size_t)(n + 1) * (size - headers) <= IP_BYTES_MAX; n++) {
    const struct packet *p = packets + n;
    if (p->iov->iov_len < headers || size_of(p) != size) break;
    if (!follows(packets->iov->iov_base, p->iov->iov_base, ip_bytes, n)) break;
  }
  return n;
}

int write_run(int fd, const struct packet *packets, int count, struct written *written) {
  uint8_t header[HEADERS_MAX], *const ip = header + VIRTIO_BYTES;
  struct iovec iov[1 + BATCH_FRAGMENTS];
  const size_t ip_bytes = plain_ip_bytes(packets), headers = VIRTIO_BYTES + ip_bytes + UDP_BYTES;
  if (ip_bytes == 0) return 0;
  const size_t each = size_of(packets) - headers, more = (size_t)(count - 1) * each;
  uint8_t *const udp = ip + ip_bytes, *const ip_length = ip + (ip_bytes == IPV4_BYTES ? 2 : 4);
  memcpy(header, packets->iov->iov_base, headers);
  header[GSO_TYPE] = GSO_UDP;
  put16le(header + HEADER_LENGTH, ip_bytes + UDP_BYTES);
  put16le(header + GSO_SIZE, each);
  put16(ip_length, get16(ip_length) + more);
  if (ip_bytes == IPV4_BYTES) put_checksum(ip + IPV4_CHECKSUM, ip, IPV4_BYTES, 0);
  put16(udp + UDP_LENGTH, UDP_BYTES + each + more);
  /* The field holds the sum of the pseudo-header, which includes the length. */
  put16(udp + UDP_CHECKSUM, checksum_sum(udp + UDP_CHECKSUM, 2, (uint32_t)more));
  int used = 0;
  iov[used++] = (struct iovec){header, headers};
  for (const struct packet *p = packets; p < packets + count; p++) {
    if (p->iov->iov_len > headers) iov[used++] = (struct iovec){(uint8_t *)p->iov->iov_base + headers, p->iov->iov_len - headers};
    for (int i = 1; i < p->count; i++) iov[used++] = p->iov[i];
  }
  if (write_packet(fd, iov, used) < 0) return 0;
  written->bytes += count * (int64_t)(headers + each);
  written->packets += count;
  return 1;
}
