// A TUN device opened in the current network namespace, as the C ends of a measurement use it.
#ifndef PUTNEXT_BENCH_TUN_DEVICE_H
#define PUTNEXT_BENCH_TUN_DEVICE_H

#include "peer.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/virtio_net.h>
#include <net/if.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>

// Headers may be older than the kernel.
#ifndef TUN_F_USO4
#define TUN_F_USO4 0x20
#define TUN_F_USO6 0x40
#endif
#ifndef VIRTIO_NET_HDR_GSO_UDP_L4
#define VIRTIO_NET_HDR_GSO_UDP_L4 5
#endif

#define VNET_HEADER_BYTES 10
#define PACKET_BYTES_MAX 65535
#define BATCH_PACKETS 64
#define SLEEP_MS 20
#define PORT_ECHO 7
#define PORT_DISCARD 9
#define PORT_CHARGEN 19

static inline uint32_t get32(const uint8_t *p) { return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3]; }
static inline uint16_t get16(const uint8_t *p) { return (uint16_t)(p[0] << 8 | p[1]); }
static inline void put16(uint8_t *p, uint32_t v) { p[0] = (uint8_t)(v >> 8), p[1] = (uint8_t)v; }
static inline void put32(uint8_t *p, uint32_t v) { put16(p, v >> 16), put16(p + 2, v); }

// Sum of big-endian words, not folded; only the last run may be of odd length.
static inline uint64_t sum_of(const uint8_t *p, size_t bytes) {
  uint64_t sum = 0;
  for (; bytes >= 8; bytes -= 8, p += 8) {
    uint64_t word;
    memcpy(&word, p, 8);
    sum += (word & 0xffffffff) + (word >> 32);
  }
  uint64_t rest = 0;
  memcpy(&rest, p, bytes);
  sum += (rest & 0xffffffff) + (rest >> 32);
  while (sum >> 16) sum = (sum & 0xffff) + (sum >> 16);
  return ntohs((uint16_t)sum);
}

static inline uint16_t fold(uint64_t sum) {
  while (sum >> 16) sum = (sum & 0xffff) + (sum >> 16);
  return (uint16_t)sum;
}

// With a virtio header and all offloads that the kernel grants; or, without `offload`, bare packets.
static inline int open_tun(const char *name, bool offload, unsigned *offloads) {
  struct ifreq request = {.ifr_flags = (short)(IFF_TUN | IFF_NO_PI | (offload ? IFF_VNET_HDR : 0))};
  if (strlen(name) >= IFNAMSIZ) {
    fprintf(stderr, "an interface name has 1 to %d bytes\n", IFNAMSIZ - 1);
    exit(2);
  }
  memcpy(request.ifr_name, name, strlen(name));
  int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC), header_bytes = VNET_HEADER_BYTES;
  if (fd < 0) fail("open /dev/net/tun");
  if (ioctl(fd, TUNSETIFF, &request)) fail("TUNSETIFF");
  *offloads = 0;
  if (!offload) return fd;
  if (ioctl(fd, TUNSETVNETHDRSZ, &header_bytes)) fail("TUNSETVNETHDRSZ");
  *offloads = TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6 | TUN_F_USO4 | TUN_F_USO6;
  if (ioctl(fd, TUNSETOFFLOAD, *offloads) == 0) return fd;
  *offloads = TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6;
  if (ioctl(fd, TUNSETOFFLOAD, *offloads)) fail("TUNSETOFFLOAD");
  return fd;
}

// As in the shim, without the C library's checks for cancellation.
static inline ssize_t write_device(int fd, const void *packet, size_t bytes) { return syscall(SYS_write, fd, packet, bytes); }

static inline ssize_t read_device(int fd, void *packet, size_t bytes) {
  ssize_t got = syscall(SYS_read, fd, packet, bytes);
  if (got < 0 && errno == EBADFD) fail("the device is gone");
  return got;
}

static inline void sleep_on_device(int fd) { poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, SLEEP_MS); }

// Polls for `linger` seconds, then sleeps: a wake-up costs more than a packet. Returns -1 if no packet came.
static inline ssize_t await_packet(int fd, void *packet, size_t bytes, double linger) {
  ssize_t got = read_device(fd, packet, bytes);
  if (got >= 0) return got;
  for (double end = now_seconds() + linger; now_seconds() < end;)
    if ((got = read_device(fd, packet, bytes)) >= 0) return got;
  sleep_on_device(fd);
  return read_device(fd, packet, bytes);
}

#endif
