/* Counts the bytes that the kernel copies when a program reads or writes a socket or a TUN device. */
#include "copy-count.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/un.h>

/* Major 10, minor 200. */
#define TUN_DEVICE 0xac8
#define CALL_IO_URING_SETUP 425

enum channel { NETWORK, UNIX, DEVICE, RELAY, OTHER };
enum direction { RECEIVED, SENT };

#define KEY_BYTES 160
/* Number of servers that a process tells apart. Each takes two rows of the table. */
#define SERVERS_MAX 512

union name {
  struct sockaddr any;
  struct sockaddr_in in;
  struct sockaddr_in6 in6;
  struct sockaddr_un un;
};

static const char *const channels[] = {"network", "unix", "device", "relay"};
/* All traffic, and the part of it on sockets that Putnext has marked as carriers. */
static uint32_t rows[OTHER][2], carried_rows[OTHER][2];
static uint32_t files_row;

void add_kernel_rows(void) {
  files_row = row_of("unseen\nfiles");
  for (int i = 0; i < OTHER * 2; i++) {
    char key[KEY_BYTES];
    const char *direction = i % 2 == SENT ? "sent" : "received";
    snprintf(key, sizeof key, "traffic\n%s\n%s", channels[i / 2], direction);
    rows[i / 2][i % 2] = row_of(key);
    snprintf(key, sizeof key, "carried\n%s\n%s", channels[i / 2], direction);
    carried_rows[i / 2][i % 2] = row_of(key);
  }
}

static bool is_stream(int fd) {
  int type = 0;
  getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &(socklen_t){sizeof type});
  return type != SOCK_DGRAM;
}

/* A server is known by its path or port. The name of an abstract socket begins with a zero. */
static void server_key(char *key, const char *kind, int fd, const union name *name) {
  const char *path = name->un.sun_path;
  if (name->any.sa_family == AF_UNIX) snprintf(key, KEY_BYTES, "%s\nunix\n%.1s%.107s", kind, path, path + 1);
  else snprintf(key, KEY_BYTES, "%s\nnetwork\n%s %d", kind, is_stream(fd) ? "tcp" : "udp", ntohs(name->in.sin_port));
}

static void note_server(int fd) {
  static _Atomic int servers;
  union name own = {.un = {0}};
  char key[KEY_BYTES];
  if (!is_counting || getsockname(fd, &own.any, &(socklen_t){sizeof own}) != 0) return;
  int family = own.any.sa_family;
  if ((family != AF_UNIX && family != AF_INET && family != AF_INET6) || servers++ >= SERVERS_MAX) return;
  server_key(key, "serves", fd, &own);
  add_to_row(row_of(key), 0);
}

EXPORT int listen(int fd, int backlog) {
  int result = REAL(listen)(fd, backlog);
  if (result == 0) note_server(fd);
  return result;
}

EXPORT int bind(int fd, __CONST_SOCKADDR_ARG name, socklen_t length) {
  int result = REAL(bind)(fd, name, length);
  if (result == 0 && is_counting && !is_stream(fd)) note_server(fd);
  return result;
}

static bool is_on_this_host(int fd, const union name *peer) {
  union name own = {.un = {0}};
  const struct in6_addr *six = &peer->in6.sin6_addr;
  if (peer->any.sa_family == AF_UNIX) return true;
  getsockname(fd, &own.any, &(socklen_t){sizeof own});
  if (peer->any.sa_family == AF_INET)
    return ntohl(peer->in.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET || peer->in.sin_addr.s_addr == own.in.sin_addr.s_addr;
  return IN6_IS_ADDR_LOOPBACK(six) || (IN6_IS_ADDR_V4MAPPED(six) && six->s6_addr[12] == IN_LOOPBACKNET) ||
         IN6_ARE_ADDR_EQUAL(six, &own.in6.sin6_addr);
}

/*
 * Counts the traffic of a client whose server is in the counted processes too. Any bound datagram socket is a server,
 * so a datagram counts only where it is sent, and all count as one hop.
 */
static void count_call(int fd, enum direction direction, ssize_t bytes, const union name *peer) {
  union name connected = {.un = {0}};
  char key[KEY_BYTES];
  bool is_datagram = !is_stream(fd);
  if (is_datagram && direction == RECEIVED) return;
  if (peer == NULL || peer->any.sa_family == AF_UNIX) {
    if (getpeername(fd, &connected.any, &(socklen_t){sizeof connected}) != 0) return;
    peer = &connected;
  }
  server_key(key, "serves", fd, peer);
  if (find_row(key) == 0 || !is_on_this_host(fd, peer)) return;
  if (is_datagram && peer->any.sa_family != AF_UNIX) {
    add_to_row(row_of("serves\nnetwork\nudp"), 0);
    strcpy(key, "calls\nnetwork\nudp");
  } else server_key(key, "calls", fd, peer);
  add_to_row(row_of(key), bytes);
}

static bool is_carrier(ino_t inode) {
  char key[KEY_BYTES];
  snprintf(key, sizeof key, "carrier\n%llu", (unsigned long long)inode);
  return find_row(key) != 0;
}

/* Node uses these as the pipes to its children. Neither end has a name. */
static bool is_socket_pair(int fd) {
  struct sockaddr name;
  socklen_t own = sizeof name, peer = sizeof name;
  return getsockname(fd, &name, &own) == 0 && getpeername(fd, &name, &peer) == 0 && own == peer &&
         own == sizeof name.sa_family;
}

/* The sticky bit has no meaning for a socket, and needs no row of the table for each connection. */
void mark_relay(int fd) { fchmod(fd, S_ISVTX | ACCESSPERMS); }

static enum channel channel_of(int fd, ino_t *inode) {
  struct stat status;
  int domain = AF_UNSPEC;
  /* glibc has the function fstat only since 2.33. */
  if (REAL(syscall)(SYS_fstat, fd, &status) != 0) return OTHER;
  *inode = status.st_ino;
  if (S_ISCHR(status.st_mode) && status.st_rdev == TUN_DEVICE) return DEVICE;
  if (S_ISSOCK(status.st_mode) && status.st_mode & S_ISVTX && is_socket_pair(fd)) return RELAY;
  if (S_ISSOCK(status.st_mode)) getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &(socklen_t){sizeof domain});
  if (domain == AF_UNIX) return fd <= STDERR_FILENO || is_socket_pair(fd) ? OTHER : UNIX;
  return domain == AF_INET || domain == AF_INET6 ? NETWORK : domain == AF_PACKET ? DEVICE : OTHER;
}

/* @param peer - the destination that the call names, or NULL */
static ssize_t counted(int fd, enum direction direction, ssize_t bytes, const void *peer) {
  if (other_program_row != 0 && fd <= STDOUT_FILENO && bytes > 0) add_to_row(other_program_row, bytes);
  if (!is_counting || bytes <= 0) return bytes;
  int before = errno;
  ino_t inode;
  enum channel channel = channel_of(fd, &inode);
  if (channel != OTHER) add_to_row(rows[channel][direction], bytes);
  if (channel == NETWORK || channel == UNIX) {
    if (is_carrier(inode)) add_to_row(carried_rows[channel][direction], bytes);
    else count_call(fd, direction, bytes, peer);
  }
  if (channel == OTHER) add_to_row(files_row, bytes);
  /* Older copies cannot be of the data that has just arrived. */
  if (direction == RECEIVED) forget_copies();
  errno = before;
  return bytes;
}

static int counted_messages(int fd, enum direction direction, const struct mmsghdr *messages, int count) {
  ssize_t bytes = 0;
  for (int i = 0; i < count; i++) bytes += messages[i].msg_len;
  if (count > 0) counted(fd, direction, bytes, direction == SENT && messages->msg_hdr.msg_namelen > 0 ? messages->msg_hdr.msg_name : NULL);
  return count;
}

#define COUNTED(direction, name, parameters, ...) \
  EXPORT ssize_t name parameters { return counted(fd, direction, REAL(name)(fd, __VA_ARGS__), NULL); }

COUNTED(RECEIVED, read, (int fd, void *to, size_t size), to, size)
COUNTED(RECEIVED, readv, (int fd, const struct iovec *to, int count), to, count)
COUNTED(RECEIVED, recv, (int fd, void *to, size_t size, int flags), to, size, flags)
COUNTED(RECEIVED, recvmsg, (int fd, struct msghdr *to, int flags), to, flags)
COUNTED(RECEIVED, recvfrom, (int fd, void *to, size_t size, int flags, __SOCKADDR_ARG peer, socklen_t *length), to,
        size, flags, peer, length)
COUNTED(RECEIVED, pread64, (int fd, void *to, size_t size, off64_t at), to, size, at)
COUNTED(RECEIVED, preadv64, (int fd, const struct iovec *to, int count, off64_t at), to, count, at)
COUNTED(SENT, pwrite64, (int fd, const void *from, size_t size, off64_t at), from, size, at)
COUNTED(SENT, pwritev64, (int fd, const struct iovec *from, int count, off64_t at), from, count, at)
COUNTED(SENT, write, (int fd, const void *from, size_t size), from, size)
COUNTED(SENT, writev, (int fd, const struct iovec *from, int count), from, count)
COUNTED(SENT, send, (int fd, const void *from, size_t size, int flags), from, size, flags)

EXPORT ssize_t sendmsg(int fd, const struct msghdr *from, int flags) {
  ssize_t bytes = REAL(sendmsg)(fd, from, flags);
  return bytes > 0 ? counted(fd, SENT, bytes, from->msg_namelen > 0 ? from->msg_name : NULL) : bytes;
}

EXPORT ssize_t sendto(int fd, const void *from, size_t size, int flags, __CONST_SOCKADDR_ARG peer, socklen_t length) {
  return counted(fd, SENT, REAL(sendto)(fd, from, size, flags, peer, length), length > 0 ? peer.__sockaddr__ : NULL);
}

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
    case SYS_read: case SYS_readv: case SYS_recvfrom: case SYS_recvmsg: return counted(words[0], RECEIVED, result, NULL);
    case SYS_write: case SYS_writev: case SYS_sendto: case SYS_sendmsg: return counted(words[0], SENT, result, NULL);
    case SYS_recvmmsg: return counted_messages(words[0], RECEIVED, (void *)words[1], result);
    case SYS_sendmmsg: return counted_messages(words[0], SENT, (void *)words[1], result);
    default: return result;
  }
}
