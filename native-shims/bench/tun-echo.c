// The least that a userspace endpoint on a TUN device can do: read a packet, swap addresses and ports, write it. It is
// no stack (it checks nothing and knows no other protocol) but the ceiling that a stack is measured against.
//
//   tun-echo NAME [--seconds S] [--linger US] [--merge]
//
// With --linger it looks for the next packet that many microseconds before it sleeps. With --merge it reads a batch, and
// answers datagrams of one flow and size with one write, where the kernel has UDP segmentation offload.
//
// Opens the device in the current network namespace with a virtio header and all offloads that the kernel grants, and says
// {"ready":true,...}. The caller sets addresses and brings the interface up. The sums of a single datagram need no work:
// they do not change when both ends of a pseudo-header and both ports are swapped, whether they are complete or not.
#include "tun-batch.h"

// A longer batch keeps the other end waiting.
#define MERGED_MAX 16
#define IPV4_HEADER_BYTES 20
#define UDP_HEADER_BYTES 8
#define IPV6_HEADER_BYTES 40
#define IPV4_FRAGMENT_BITS 0x3fff

static void swap(uint8_t *a, uint8_t *b, size_t bytes) {
  uint8_t kept[16];
  memcpy(kept, a, bytes);
  memcpy(a, b, bytes);
  memcpy(b, kept, bytes);
}

// Turns a UDP packet round. Returns false for everything else.
static bool turn_round(uint8_t *packet, size_t bytes) {
  size_t header;
  if (bytes >= 28 && packet[0] >> 4 == 4) {
    header = (size_t)(packet[0] & 15) * 4;
    unsigned fragment = ((unsigned)packet[6] << 8 | packet[7]) & IPV4_FRAGMENT_BITS;
    if (packet[9] != IPPROTO_UDP || fragment != 0 || header < 20 || bytes < header + UDP_HEADER_BYTES) return false;
    swap(packet + 12, packet + 16, 4);
  } else if (bytes >= IPV6_HEADER_BYTES + UDP_HEADER_BYTES && packet[0] >> 4 == 6 && packet[6] == IPPROTO_UDP) {
    header = IPV6_HEADER_BYTES;
    if (packet[24] == 0xff) return false;
    swap(packet + 8, packet + 24, 16);
  } else {
    return false;
  }
  swap(packet + header, packet + header + 2, 2);
  return true;
}

// An answer that is not written yet: one datagram, and the payloads of those that were merged with it.
struct answer {
  uint8_t frame[VNET_HEADER_BYTES + PACKET_BYTES_MAX];
  size_t first_bytes, bytes;
  unsigned datagrams;
};

static uint64_t echoed, other, refused;

static size_t ip_header_bytes(const uint8_t *ip) { return ip[0] >> 4 == 6 ? IPV6_HEADER_BYTES : IPV4_HEADER_BYTES; }
static size_t addresses_bytes(const uint8_t *ip) { return ip[0] >> 4 == 6 ? 32 : 8; }

// Appends the payload of `next`, if that has the same addresses, ports and length.
static bool merge(struct answer *a, const struct answer *next) {
  const uint8_t *ip = a->frame + VNET_HEADER_BYTES, *next_ip = next->frame + VNET_HEADER_BYTES;
  size_t header = ip_header_bytes(ip), addresses = addresses_bytes(ip), payload = a->first_bytes - header - UDP_HEADER_BYTES;
  bool has_options = header == IPV4_HEADER_BYTES && ip[0] != 0x45;
  bool is_segmented = a->frame[1] != VIRTIO_NET_HDR_GSO_NONE || next->frame[1] != VIRTIO_NET_HDR_GSO_NONE;
  if (has_options || is_segmented || next_ip[0] != ip[0] || next->bytes != a->first_bytes) return false;
  if (payload == 0 || a->bytes + payload > PACKET_BYTES_MAX) return false;
  if (memcmp(ip + header - addresses, next_ip + header - addresses, addresses + 4) != 0) return false;
  memcpy(a->frame + VNET_HEADER_BYTES + a->bytes, next_ip + header + UDP_HEADER_BYTES, payload);
  a->bytes += payload;
  a->datagrams++;
  return true;
}

static void finish_merged_headers(struct answer *a) {
  uint8_t *ip = a->frame + VNET_HEADER_BYTES;
  size_t header = ip_header_bytes(ip), addresses = addresses_bytes(ip), length = a->bytes - header;
  struct virtio_net_hdr h = {.flags = VIRTIO_NET_HDR_F_NEEDS_CSUM, .gso_type = VIRTIO_NET_HDR_GSO_UDP_L4, .csum_offset = 6};
  h.csum_start = (uint16_t)header;
  h.hdr_len = (uint16_t)(header + UDP_HEADER_BYTES);
  h.gso_size = (uint16_t)(a->first_bytes - h.hdr_len);
  memcpy(a->frame, &h, VNET_HEADER_BYTES);
  put16(ip + header + 4, (uint32_t)length);
  put16(ip + header + 6, fold(sum_of(ip + header - addresses, addresses) + IPPROTO_UDP + length));
  if (header == IPV6_HEADER_BYTES) {
    put16(ip + 4, (uint32_t)length);
    return;
  }
  put16(ip + 2, (uint32_t)a->bytes);
  put16(ip + 10, 0);
  put16(ip + 10, (uint16_t)~fold(sum_of(ip, header)));
}

static void send_answer(int fd, struct answer *a) {
  if (a->datagrams > 1) finish_merged_headers(a);
  if (write_device(fd, a->frame, VNET_HEADER_BYTES + a->bytes) > 0) echoed += a->datagrams;
  else refused += a->datagrams;
}

// Makes an answer of the frame that was just read. Returns false if that is no datagram.
static bool begin_answer(struct answer *a, ssize_t got) {
  if (got <= VNET_HEADER_BYTES) return false;
  a->bytes = a->first_bytes = (size_t)got - VNET_HEADER_BYTES;
  a->datagrams = 1;
  if (turn_round(a->frame + VNET_HEADER_BYTES, a->bytes)) return true;
  other++;
  return false;
}

static void run(int fd, double linger, unsigned batch) {
  static struct answer first, next;
  while (!stopped) {
    // A datagram that had to be waited for is answered at once: looking for a second would lengthen its round trip.
    ssize_t got = (batch > 1 ? read_batched : read_device)(fd, first.frame, sizeof first.frame);
    bool was_queued = got >= 0;
    if (!was_queued) got = await_packet(fd, first.frame, sizeof first.frame, linger);
    if (!begin_answer(&first, got)) continue;
    bool is_left = false;
    while (was_queued && !is_left && first.datagrams < batch && begin_answer(&next, read_batched(fd, next.frame, sizeof next.frame)))
      is_left = !merge(&first, &next);
    send_answer(fd, &first);
    if (is_left) send_answer(fd, &next);
  }
}

int main(int argc, char **argv) {
  static const struct option names[] = {{"seconds", 1, NULL, 's'}, {"linger", 1, NULL, 'l'}, {"merge", 0, NULL, 'm'}, {NULL, 0, NULL, 0}};
  double seconds = 3600, linger = 0;
  bool merges = false;
  for (int name; (name = getopt_long(argc, argv, "", names, NULL)) != -1;) {
    if (name == 's') seconds = number_argument("--seconds", optarg, 0.01, 86400);
    else if (name == 'l') linger = number_argument("--linger", optarg, 0, 1e6) * 1e-6;
    else if (name == 'm') merges = true;
    else argc = 0;
  }
  if (argc - optind != 1) {
    fprintf(stderr, "usage: tun-echo NAME [--seconds S] [--linger US] [--merge]\n");
    return 2;
  }
  bound_life(seconds);
  unsigned offloads;
  int fd = open_tun(argv[optind], true, &offloads);
  printf("{\"ready\":true,\"offloads\":%u}\n", offloads);
  fflush(stdout);
  run(fd, linger, merges && (offloads & TUN_F_USO4) != 0 ? MERGED_MAX : 1);
  printf("{\"mode\":\"tun-echo\",\"echoed\":%llu,\"other\":%llu,\"refused\":%llu,\"cpuSeconds\":%.3f}\n", (unsigned long long)echoed,
         (unsigned long long)other, (unsigned long long)refused, cpu_seconds());
  return 0;
}
