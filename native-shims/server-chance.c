/* A server's random numbers come from the seed, and it sees nothing of the machine that differs between runs. */
#include "server-clock.h"

#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/syscall.h>

/* Length of /dev/urandom, each time that it is opened. */
#define DEVICE_BYTES 65536

/* SplitMix64 (Steele, Lea and Flood, 2014). Each thread has its own part of the sequence. */
uint64_t draw(void) {
  struct slot *slot = own_slot();
  uint64_t bits = shared()->seed + (((uint64_t)slot->serial << 40) + slot->draws++) * 0x9e3779b97f4a7c15;
  bits = (bits ^ (bits >> 30)) * 0xbf58476d1ce4e5b9;
  bits = (bits ^ (bits >> 27)) * 0x94d049bb133111eb;
  return bits ^ (bits >> 31);
}

static void fill(void *bytes, size_t length) {
  for (size_t done = 0; done < length; done += 8)
    memcpy((char *)bytes + done, &(uint64_t){draw()}, length - done < 8 ? length - done : 8);
}

EXPORT ssize_t getrandom(void *bytes, size_t length, unsigned flags) {
  (void)flags;
  fill(bytes, length);
  return length;
}

EXPORT int getentropy(void *bytes, size_t length) {
  fill(bytes, length);
  return 0;
}

/* OpenSSL's generator mixes in addresses, so a seed alone would not make it repeat. */
EXPORT int RAND_bytes(unsigned char *bytes, int length) {
  if (length > 0) fill(bytes, length);
  return length >= 0;
}

static bool is_random_device(const char *path) { return !strcmp(path, "/dev/urandom") || !strcmp(path, "/dev/random"); }

static int open_random_device(void) {
  int fd = syscall(SYS_memfd_create, "random", MFD_CLOEXEC);
  char block[4096];
  for (off_t offset = 0; fd >= 0 && offset < DEVICE_BYTES; offset += sizeof block) {
    fill(block, sizeof block);
    if (pwrite(fd, block, sizeof block, offset) != sizeof block) die("no memory for /dev/urandom");
  }
  return fd;
}

/* Without the CPU's description, Redis and Valkey do not use its counter as their clock. The others show memory use. */
static const char *visible_path(const char *path) {
  static const char *const hidden[] = {"/proc/cpuinfo", "/proc/self/stat", "/proc/self/smaps"};
  for (size_t i = 0; i < sizeof hidden / sizeof *hidden; i++)
    if (!strcmp(path, hidden[i])) return "/dev/null";
  return path;
}

EXPORT int open(const char *path, int flags, ...) {
  if (is_random_device(path)) return open_random_device();
  va_list rest;
  va_start(rest, flags);
  mode_t mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  return REAL(open)(visible_path(path), flags, mode);
}

EXPORT FILE *fopen(const char *path, const char *mode) {
  return is_random_device(path) ? fdopen(open_random_device(), mode) : REAL(fopen)(visible_path(path), mode);
}

EXPORT int open64(const char *path, int flags, ...) __attribute__((alias("open")));
EXPORT FILE *fopen64(const char *path, const char *mode) __attribute__((alias("fopen")));
