/* Counts the bytes that the kernel copies when a program reads or writes a socket or a TUN device. */
#include "copy-count.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>

/* Major 10, minor 200. */
#define TUN_DEVICE 0xac8
#define CALL_IO_URING_SETUP 425

enum channel { NETWORK, UNIX, DEVICE, OTHER };
enum direction { RECEIVED, SENT };

static uint32_t rows[OTHER][2];

void add_kernel_rows(void) {
  static const char *const channels[] = {"network", "unix", "device"};
  for (int i = 0; i < OTHER * 2; i++) {
    char key[64];
    snprintf(key, sizeof key, "traffic\n%s\n%s", channels[i / 2], i % 2 == SENT ? "sent" : "received");
    rows[i / 2][i % 2] = row_of(key);
  }
}

static enum channel channel_of(int fd) {
  struct stat status;
  int domain = AF_UNSPEC;
  /* glibc has the function fstat only since 2.33. */
  if (REAL(syscall)(SYS_fstat, fd, &status) != 0) return OTHER;
  if (S_ISCHR(status.st_mode) && status.st_rdev == TUN_DEVICE) return DEVICE;
  if (S_ISSOCK(status.st_mode)) getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &(socklen_t){sizeof domain});
  /* Node gives its children Unix sockets as their standard streams. */
  if (domain == AF_UNIX) return fd > STDERR_FILENO ? UNIX : OTHER;
  return domain == AF_INET || domain == AF_INET6 ? NETWORK : domain == AF_PACKET ? DEVICE : OTHER;
}

static ssize_t counted(int fd, enum direction direction, ssize_t bytes) {
  if (!is_counting || bytes <= 0) return bytes;
  int before = errno;
  enum channel channel = channel_of(fd);
  if (channel != OTHER) add_to_row(rows[channel][direction], bytes);
  errno = before;
  return bytes;
}

static int counted_messages(int fd, enum direction direction, const struct mmsghdr *messages, int count) {
  ssize_t bytes = 0;
  for (int i = 0; i < count; i++) bytes += messages[i].msg_len;
  counted(fd, direction, bytes);
  return count;
}

#define COUNTED(direction, name, parameters, ...) \
  EXPORT ssize_t name parameters { return counted(fd, direction, REAL(name)(fd, __VA_ARGS__)); }

COUNTED(RECEIVED, read, (int fd, void *to, size_t size), to, size)
COUNTED(RECEIVED, readv, (int fd, const struct iovec *to, int count), to, count)
COUNTED(RECEIVED, recv, (int fd, void *to, size_t size, int flags), to, size, flags)
COUNTED(RECEIVED, recvmsg, (int fd, struct msghdr *to, int flags), to, flags)
COUNTED(RECEIVED, recvfrom, (int fd, void *to, size_t size, int flags, __SOCKADDR_ARG peer, socklen_t *length), to,
        size, flags, peer, length)
COUNTED(SENT, write, (int fd, const void *from, size_t size), from, size)
COUNTED(SENT, writev, (int fd, const struct iovec *from, int count), from, count)
COUNTED(SENT, send, (int fd, const void *from, size_t size, int flags), from, size, flags)
COUNTED(SENT, sendmsg, (int fd, const struct msghdr *from, int flags), from, flags)
COUNTED(SENT, sendto, (int fd, const void *from, size_t size, int flags, __CONST_SOCKADDR_ARG peer, socklen_t length),
        from, size, flags, peer, length)

EXPORT int recvmmsg(int fd, struct mmsghdr *messages, unsigned count, int flags, struct timespec *timeout) {
  return counted_messages(fd, RECEIVED, messages, REAL(recvmmsg)(fd, messages, count, flags, timeout));
}

EXPORT int sendmmsg(int fd, struct mmsghdr *messages, unsigned count, int flags) {
  return counted_messages(fd, SENT, messages, REAL(sendmmsg)(fd, messages, count, flags));
}

/* Transfers through io_uring cannot be seen. Without it, Putnext's addon makes the same copies with plain calls. */
EXPORT long syscall(long number, ...) {
  if (number == CALL_IO_URING_SETUP && is_counting) {
    errno = ENOSYS;
    return -1;
  }
  long words[6];
  va_list list;
  va_start(list, number);
  for (int i = 0; i < 6; i++) words[i] = va_arg(list, long);
  va_end(list);
  long result = REAL(syscall)(number, words[0], words[1], words[2], words[3], words[4], words[5]);
  /* Putnext's addon, and some builds of libuv, bypass the functions above. */
  switch (number) {
    case SYS_read: case SYS_readv: case SYS_recvfrom: case SYS_recvmsg: return counted(words[0], RECEIVED, result);
    case SYS_write: case SYS_writev: case SYS_sendto: case SYS_sendmsg: return counted(words[0], SENT, result);
    case SYS_recvmmsg: return counted_messages(words[0], RECEIVED, (void *)words[1], result);
    case SYS_sendmmsg: return counted_messages(words[0], SENT, (void *)words[1], result);
    default: return result;
  }
}
