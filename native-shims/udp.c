/* UDP sockets of the host that move trains: runs of datagrams which the kernel cuts (UDP_SEGMENT) or joins (UDP_GRO). */
#include "shim.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { TRAINS_MAX = 64, OPTION_SEGMENT = 103, OPTION_GRO = 104, MAPPED_WORD = 0xffff };

/* src/stack/driver/wireguard/carrier.ts has the same words. An IPv4 address is mapped to IPv6. */
struct train {
  uint32_t address[4];
  int32_t port, scope, offset, bytes, datagram_bytes;
};

union address {
  struct sockaddr any;
  struct sockaddr_in v4;
  struct sockaddr_in6 v6;
};

/* The parts of one message that its mmsghdr points to. */
struct parts {
  union address address;
  struct iovec data;
  _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
};

static socklen_t write_address(union address *to, int32_t family, const struct train *train) {
  memset(to, 0, sizeof *to);
  if (family == 4) {
    to->v4.sin_family = AF_INET;
    to->v4.sin_port = htons((uint16_t)train->port);
    to->v4.sin_addr.s_addr = htonl(train->address[3]);
    return sizeof to->v4;
  }
  to->v6.sin6_family = AF_INET6;
  to->v6.sin6_port = htons((uint16_t)train->port);
  to->v6.sin6_scope_id = (uint32_t)train->scope;
  for (int i = 0; i < 4; i++) to->v6.sin6_addr.s6_addr32[i] = htonl(train->address[i]);
  return sizeof to->v6;
}

static struct train read_address(const union address *from) {
  if (from->any.sa_family == AF_INET)
    return (struct train){.address = {0, 0, MAPPED_WORD, ntohl(from->v4.sin_addr.s_addr)},
                          .port = ntohs(from->v4.sin_port)};
  struct train train = {.port = ntohs(from->v6.sin6_port), .scope = (int32_t)from->v6.sin6_scope_id};
  for (int i = 0; i < 4; i++) train.address[i] = ntohl(from->v6.sin6_addr.s6_addr32[i]);
  return train;
}

static bool is_mapped(const struct train *train) {
  return train->address[0] == 0 && train->address[1] == 0 && train->address[2] == MAPPED_WORD;
}

static void point_at(struct mmsghdr *message, struct parts *parts, socklen_t address_bytes, bool has_control) {
  memset(message, 0, sizeof *message);
  memset(parts->control, 0, sizeof parts->control);
  message->msg_hdr.msg_name = &parts->address;
  message->msg_hdr.msg_namelen = address_bytes;
  message->msg_hdr.msg_iov = &parts->data;
  message->msg_hdr.msg_iovlen = 1;
  message->msg_hdr.msg_control = has_control ? parts->control : NULL;
  message->msg_hdr.msg_controllen = has_control ? sizeof parts->control : 0;
}

static struct train *arg_trains(struct args *a, size_t *count) {
  struct train *trains = arg_array(a, napi_int32_array, count, NULL);
  *count = *count * sizeof(int32_t) / sizeof *trains;
  return trains;
}

/* udpOpen(family, port) -> fd or -errno; bound to all addresses, with family 6 to those of IPv4 too */
static napi_value call_open(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t family = arg_int(&a), port = arg_int(&a);
  if (a.failed) return NULL;
  union address address;
  socklen_t length = write_address(&address, family, &(struct train){.port = port});
  int off = 0, fd = socket(address.any.sa_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return result_int(&a, -errno);
  if ((family == 4 || setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) == 0) &&
      bind(fd, &address.any, length) == 0)
    return result_int(&a, fd);
  int error = errno;
  close(fd);
  return result_int(&a, -error);
}

/* udpPort(fd) -> the bound port or -errno */
static napi_value call_port(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a);
  if (a.failed) return NULL;
  union address address = {0};
  socklen_t length = sizeof address;
  return result_int(&a, getsockname(fd, &address.any, &length) == 0 ? read_address(&address).port : -errno);
}

/* udpSend(fd, family, bytes, trains, first, count) -> trains sent, or -errno of the first */
static napi_value call_send(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  size_t room = 0;
  int32_t fd = arg_int(&a), family = arg_int(&a);
  struct region bytes = arg_bytes(&a);
  const struct train *trains = arg_trains(&a, &room);
  int32_t first = arg_int(&a), count = arg_int(&a);
  if (a.failed) return NULL;
  if (!in_bounds(first, count, room) || count > TRAINS_MAX) return result_int(&a, -EFAULT);
  struct mmsghdr messages[TRAINS_MAX];
  struct parts parts[TRAINS_MAX];
  for (int32_t i = 0; i < count; i++) {
    const struct train *train = &trains[first + i];
    if (!in_bounds(train->offset, train->bytes, bytes.length)) return result_int(&a, -EFAULT);
    bool is_cut = train->datagram_bytes < train->bytes;
    parts[i].data = (struct iovec){bytes.base + train->offset, (size_t)train->bytes};
    /* A socket of IPv4 gets any other address as it is, and refuses it. */
    point_at(&messages[i], &parts[i], write_address(&parts[i].address, is_mapped(train) ? family : 6, train), is_cut);
    if (!is_cut) continue;
    uint16_t size = (uint16_t)train->datagram_bytes;
    struct cmsghdr *control = CMSG_FIRSTHDR(&messages[i].msg_hdr);
    control->cmsg_level = IPPROTO_UDP;
    control->cmsg_type = OPTION_SEGMENT;
    control->cmsg_len = CMSG_LEN(sizeof size);
    memcpy(CMSG_DATA(control), &size, sizeof size);
  }
  int sent = sendmmsg(fd, messages, (unsigned)count, 0);
  return result_int(&a, sent < 0 ? -errno : sent);
}

/* udpReceive(fd, bytes, trains, count) -> trains received or -errno; each has an equal share of `bytes` */
static napi_value call_receive(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  size_t room = 0;
  int32_t fd = arg_int(&a);
  struct region bytes = arg_bytes(&a);
  struct train *trains = arg_trains(&a, &room);
  int32_t count = arg_int(&a);
  if (a.failed) return NULL;
  if (count < 1 || count > TRAINS_MAX || (size_t)count > room || bytes.length > INT32_MAX)
    return result_int(&a, -EFAULT);
  struct mmsghdr messages[TRAINS_MAX];
  struct parts parts[TRAINS_MAX];
  size_t share = bytes.length / (size_t)count;
  for (int32_t i = 0; i < count; i++) {
    parts[i].data = (struct iovec){bytes.base + (size_t)i * share, share};
    point_at(&messages[i], &parts[i], sizeof parts[i].address, true);
  }
  int got = recvmmsg(fd, messages, (unsigned)count, 0, NULL);
  if (got < 0) return result_int(&a, -errno);
  for (int i = 0; i < got; i++) {
    struct cmsghdr *control = CMSG_FIRSTHDR(&messages[i].msg_hdr);
    int size = 0;
    if (control != NULL && control->cmsg_level == IPPROTO_UDP && control->cmsg_type == OPTION_GRO)
      memcpy(&size, CMSG_DATA(control), sizeof size);
    trains[i] = read_address(&parts[i].address);
    trains[i].offset = (int32_t)((size_t)i * share);
    trains[i].bytes = (int32_t)messages[i].msg_len;
    trains[i].datagram_bytes = size > 0 ? size : trains[i].bytes;
  }
  return result_int(&a, got);
}

static const struct method methods[] = {
    {"udpOpen", call_open}, {"udpPort", call_port}, {"udpSend", call_send}, {"udpReceive", call_receive}};

bool define_udp(napi_env env, napi_value exports, struct shim *shim) {
  return define_methods(env, exports, shim, methods, METHOD_COUNT(methods));
}
