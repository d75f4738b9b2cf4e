/* The splitting of TCP super-segments, over a datagram socket pair. */
#include "check.h"
#include "exchange.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { VIRTIO = 10, TCP = 32, MSS = 1001, PAYLOAD = 3 * MSS + 7, PACKET_BYTES = VIRTIO + 40 + TCP + PAYLOAD };

static int pair[2];
static struct ring ring;
static uint8_t packet[PACKET_BYTES];
static unsigned long long state = 7;

static uint32_t get16(const uint8_t *p) { return (uint32_t)p[0] << 8 | p[1]; }
static uint32_t get32(const uint8_t *p) { return get16(p) << 16 | get16(p + 2); }

/* Random bytes, with the fields that matter. Both the sequence number and the identification wrap. Returns the size. */
static size_t make(size_t ip_bytes) {
  for (size_t i = 0; i < sizeof packet; i++) packet[i] = (uint8_t)next_random(&state);
  memcpy(packet, (uint8_t[]){1, ip_bytes == 40 ? 4 : 1, 0, 0, MSS & 255, MSS >> 8, (uint8_t)ip_bytes, 0, 16, 0}, VIRTIO);
  uint8_t *tcp = packet + VIRTIO + ip_bytes;
  memset(packet + VIRTIO + 4, 0xff, 2);
  memset(tcp + 4, 0xff, 4);
  tcp[12] = TCP << 2;
  tcp[13] = 0x99; /* CWR, ACK, PSH, FIN */
  return VIRTIO + ip_bytes + TCP + PAYLOAD;
}

/* Writes the packet in three fragments of random sizes, which may be empty, and in place or not. */
static int write_in_pieces(size_t size, struct written *written) {
  size_t a = next_random(&state) % (size < 200 ? size + 1 : 200), b = a + next_random(&state) % (size - a + 1);
  struct iovec iov[] = {{packet, a}, {packet + a, b - a}, {packet + b, size - b}};
  uint8_t before[PACKET_BYTES];
  memcpy(before, packet, sizeof packet);
  int error = write_split(&ring, pair[0], iov, 3, (int)(next_random(&state) % 2), written);
  CHECK("the packet is as it was", memcmp(before, packet, sizeof packet) == 0);
  return error;
}

static void check_segment(size_t ip_bytes, uint32_t n) {
  uint8_t got[2048], *ip = got + VIRTIO, *tcp = ip + ip_bytes;
  const uint8_t *whole = packet + VIRTIO + ip_bytes;
  uint32_t length = n < 3 ? MSS : 7;
  CHECK("size", (size_t)read(pair[1], got, sizeof got) == VIRTIO + ip_bytes + TCP + length);
  CHECK("no offload is asked for", memcmp(got, (uint8_t[VIRTIO]){0}, VIRTIO) == 0);
  CHECK("payload", memcmp(tcp + TCP, whole + TCP + n * MSS, length) == 0);
  CHECK("options", memcmp(tcp + 20, whole + 20, TCP - 20) == 0);
  CHECK("sequence number", get32(tcp + 4) == n * MSS - 1);
  CHECK("flags", tcp[13] == (n == 0 ? 0x90 : n == 3 ? 0x19 : 0x10));
  uint32_t pseudo = ip_bytes == 40 ? checksum_sum(ip + 8, 32, 0) : checksum_sum(ip + 12, 8, 0);
  CHECK("TCP's checksum", checksum_sum(tcp, TCP + length, pseudo + 6 + TCP + length) == 0xffff);
  if (ip_bytes == 40) CHECK("payload length", get16(ip + 4) == TCP + length);
  else {
    CHECK("length and identification", get16(ip + 2) == ip_bytes + TCP + length && get16(ip + 4) == ((n - 1) & 0xffff));
    CHECK("IP's checksum", checksum_sum(ip, ip_bytes, 0) == 0xffff);
  }
}

static void splits(size_t ip_bytes) {
  struct written written = {0};
  CHECK("written", write_in_pieces(make(ip_bytes), &written) == 0);
  CHECK("counted", written.packets == 4 && (size_t)written.bytes == 4 * (VIRTIO + ip_bytes + TCP) + PAYLOAD);
  for (uint32_t n = 0; n < 4; n++) check_segment(ip_bytes, n);
}

static void refuses_what_is_malformed(void) {
  struct written written = {0};
  const size_t size = make(20), wrong[][2] = {{6, 19}, {6, 61}, {7, 1}, {1, 4}, {VIRTIO + 20 + 12, 0x40}};
  for (size_t cut = 0; cut <= size - PAYLOAD; cut++) CHECK("too short", write_in_pieces(cut, &written) == EINVAL);
  for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
    make(20);
    packet[wrong[i][0]] = (uint8_t)wrong[i][1];
    CHECK("a wrong header size", write_in_pieces(size, &written) == EINVAL);
  }
  make(20);
  packet[4] = packet[5] = 0;
  CHECK("segments of no bytes", write_in_pieces(size, &written) == EINVAL);
  CHECK("nothing written", written.packets == 0);
}

static void gives_up_a_packet_that_was_begun(void) {
  struct written written = {0};
  size_t size = make(20);
  packet[4] = 1, packet[5] = 0;
  CHECK("full after some segments", write_in_pieces(size, &written) == ENOBUFS && written.packets > 0);
  CHECK("full from the start", write_in_pieces(size, &written) == EAGAIN);
}

static void check_with(struct ring given) {
  ring = given;
  int room = 65536;
  if (socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0) abort();
  (void)setsockopt(pair[0], SOL_SOCKET, SO_SNDBUF, &room, sizeof room);
  for (size_t i = 0; i < 120; i++) splits((size_t[]){20, 24, 40}[i % 3]);
  refuses_what_is_malformed();
  gives_up_a_packet_that_was_begun();
  close(pair[0]);
  close(pair[1]);
  ring_close(&ring);
}

void check_split(void) {
  check_with((struct ring){.state = RING_OFF});
  check_with((struct ring){.batches = RING_AFTER_BATCHES});
}
