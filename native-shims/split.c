/*
 * Writes a TCP super-segment as ordinary packets, for a device without offload. One header is adjusted for each
 * segment; the payload stays where it is. src/stack/streams/mblk/segmentation.ts does so for other links.
 */
#include "exchange.h"
#include "headers.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>

enum { TCP_BYTES = 20, HEADER_MAX = 60, HEADERS_MAX = VIRTIO_BYTES + 2 * HEADER_MAX };
enum { FIN = 0x01, PSH = 0x08, CWR = 0x80 };

/* The part of a packet that was not taken yet. */
struct cursor {
  const struct iovec *iov;
  size_t offset, left;
};

/* Takes the next contiguous piece, of at most `most` bytes. At least one byte must be left. */
static struct iovec take(struct cursor *c, size_t most) {
  while (c->offset == c->iov->iov_len) c->iov++, c->offset = 0;
  size_t have = c->iov->iov_len - c->offset, length = have < most ? have : most;
  struct iovec piece = {(uint8_t *)c->iov->iov_base + c->offset, length};
  c->offset += length;
  c->left -= length;
  return piece;
}

/* Returns 0 if fewer than `length` bytes are left. */
static int take_header(struct cursor *c, uint8_t *to, size_t length) {
  if (length > c->left) return 0;
  for (size_t done = 0; done < length;) {
    struct iovec piece = take(c, length - done);
    memcpy(to + done, piece.iov_base, piece.iov_len);
    done += piece.iov_len;
  }
  return 1;
}

static void add32(uint8_t *p, size_t more) {
  size_t v = (get16(p) << 16 | get16(p + 2)) + more;
  put16(p, v >> 16);
  put16(p + 2, v);
}

/* Takes a segment's payload into `iov` and adds it to `sum`. Returns the number of pieces. */
static int take_payload(struct cursor *c, size_t length, struct iovec *iov, uint32_t *sum) {
  int count = 0;
  for (size_t done = 0; done < length; done += iov[count++].iov_len) {
    iov[count] = take(c, length - done);
    uint32_t part = checksum_sum(iov[count].iov_base, iov[count].iov_len, 0);
    /* RFC 1071 section 2 (B): the sum of a piece at an odd offset has its bytes swapped. */
    *sum += (done & 1) == 0 ? part : (part & 0xff) << 8 | part >> 8;
  }
  return count;
}

/*
 * Writes a header and its payload as one piece, which the kernel takes faster than two. For the time of the call, the
 * header takes the place of the bytes in front of the payload.
 */
static int write_joined(int fd, const struct iovec *header, const struct iovec *payload, struct written *written) {
  uint8_t saved[HEADERS_MAX];
  const struct iovec whole = {(uint8_t *)payload->iov_base - header->iov_len, header->iov_len + payload->iov_len};
  memcpy(saved, whole.iov_base, header->iov_len);
  memcpy(whole.iov_base, header->iov_base, header->iov_len);
  const int error = write_several(NULL, fd, &(struct packet){&whole, 1}, 1, written);
  memcpy(whole.iov_base, saved, header->iov_len);
  return error;
}

/* Segments that wait for the ring. Each has a header and a piece, and one more piece for each fragment that begins in it. */
struct segments {
  int count, used;
  struct packet packets[RING_PACKETS];
  struct iovec iov[2 * RING_PACKETS + FRAGMENT_MAX];
  uint8_t headers[RING_PACKETS][HEADERS_MAX];
};

static void add_segment(struct segments *s, const struct iovec *iov, int count) {
  struct iovec *own = s->iov + s->used;
  for (int i = 0; i < count; i++) own[i] = iov[i];
  own->iov_base = memcpy(s->headers[s->count], iov->iov_base, HEADERS_MAX);
  s->packets[s->count++] = (struct packet){own, count};
  s->used += count;
}

int is_super_segment(const struct iovec *iov) {
  if (iov->iov_len < VIRTIO_BYTES) return 0;
  uint8_t type = ((const uint8_t *)iov->iov_base)[GSO_TYPE];
  return type == GSO_TCPV4 || type == GSO_TCPV6;
}

int write_split(struct ring *r, int fd, const struct iovec *packet, int count, int in_place, struct written *written) {
  uint8_t header[HEADERS_MAX], *const ip = header + VIRTIO_BYTES;
  struct iovec iov[1 + FRAGMENT_MAX];
  struct segments waiting;
  waiting.count = waiting.used = 0;
  struct cursor c = {.iov = packet};
  for (int i = 0; i < count; i++) c.left += packet[i].iov_len;
  if (!take_header(&c, header, VIRTIO_BYTES)) return EINVAL;
  const int is_v4 = header[GSO_TYPE] == GSO_TCPV4;
  const size_t mss = get16le(header + GSO_SIZE), ip_bytes = get16le(header + CSUM_START);
  if (mss == 0 || ip_bytes < (is_v4 ? IPV4_BYTES : IPV6_BYTES) || ip_bytes > HEADER_MAX) return EINVAL;
  if (!take_header(&c, ip, ip_bytes + TCP_BYTES)) return EINVAL;
  uint8_t *const tcp = ip + ip_bytes;
  const size_t tcp_bytes = (size_t)(tcp[12] >> 4) * 4;
  if (tcp_bytes < TCP_BYTES || !take_header(&c, tcp + TCP_BYTES, tcp_bytes - TCP_BYTES) || c.left == 0) return EINVAL;

  memset(header, 0, VIRTIO_BYTES);
  iov[0] = (struct iovec){header, VIRTIO_BYTES + ip_bytes + tcp_bytes};
  const uint32_t pseudo = is_v4 ? checksum_sum(ip + 12, 8, IPPROTO_TCP) : checksum_sum(ip + 8, 32, IPPROTO_TCP);
  uint8_t flags = tcp[13];
  const int32_t before = written->packets;
  const int uses_ring = ring_takes(r, (int)((c.left + mss - 1) / mss));
  while (c.left > 0) {
    const size_t length = c.left < mss ? c.left : mss, total = ip_bytes + tcp_bytes + length;
    uint32_t sum = pseudo + (uint32_t)(tcp_bytes + length);
    const int pieces = take_payload(&c, length, iov + 1, &sum);
    /* FIN and PSH belong to the last segment, CWR to the first (RFC 3168 section 6.1.2). */
    tcp[13] = c.left == 0 ? flags : flags & (uint8_t) ~(FIN | PSH);
    put_checksum(tcp + 16, tcp, tcp_bytes, sum);
    if (is_v4) {
      put16(ip + 2, total);
      put_checksum(ip + 10, ip, ip_bytes, 0);
    } else put16(ip + 4, total - IPV6_BYTES);
    int error = 0;
    if (!uses_ring && in_place && c.offset >= iov[0].iov_len + length) error = write_joined(fd, iov, iov + 1, written);
    else {
      add_segment(&waiting, iov, 1 + pieces);
      if (!uses_ring || c.left == 0 || waiting.count == RING_PACKETS) {
        error = write_several(r, fd, waiting.packets, waiting.count, written);
        waiting.count = waiting.used = 0;
      }
    }
    /* A packet that was begun cannot be tried again, or its first segments would be repeated. */
    if (error != 0) return written->packets > before && (error == EAGAIN || error == EINTR) ? ENOBUFS : error;
    flags &= (uint8_t)~CWR;
    add32(tcp + 4, length);
    if (is_v4) put16(ip + 4, get16(ip + 4) + 1);
  }
  return 0;
}
