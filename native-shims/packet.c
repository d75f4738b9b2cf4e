/* Packet sockets: frames of an interface that is there already. See packet(7). */
#include "shim.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#define SHIM_SOL_PACKET 263

/* packetOpen(namespace) -> fd or -errno; nothing arrives before packetBind */
static napi_value call_packet_open(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  char path[PATH_BYTES];
  int saved = -1;
  int32_t bad = arg_string(&a, path, sizeof path);
  if (a.failed) return NULL;
  if (bad != 0) return result_int(&a, bad);
  int error = netns_enter(path, &saved);
  if (error != 0) return result_int(&a, error);
  int fd = socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) fd = -errno;
  return netns_result(&a, saved, fd);
}

/* packetOption(fd, level, option, value): setsockopt(2) */
static napi_value call_packet_option(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a), level = arg_int(&a), option = arg_int(&a);
  int value = arg_int(&a);
  if (a.failed) return NULL;
  return result_int(&a, setsockopt(fd, level, option, &value, sizeof value) < 0 ? -errno : 0);
}

/* packetJoin(fd, interface, type, high, low): PACKET_MR_* with an address of 16 and 32 bits */
static napi_value call_packet_join(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a), index = arg_int(&a), type = arg_int(&a);
  uint16_t high = htons((uint16_t)arg_int(&a));
  uint32_t low = htonl((uint32_t)arg_int(&a));
  struct packet_mreq request = {.mr_ifindex = index, .mr_type = (unsigned short)type, .mr_alen = ETH_ALEN};
  if (a.failed) return NULL;
  memcpy(request.mr_address, &high, sizeof high);
  memcpy(request.mr_address + sizeof high, &low, sizeof low);
  int error = setsockopt(fd, SHIM_SOL_PACKET, PACKET_ADD_MEMBERSHIP, &request, sizeof request);
  return result_int(&a, error < 0 ? -errno : 0);
}

/* packetBind(fd, interface): its frames arrive, of all protocols */
static napi_value call_packet_bind(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a), index = arg_int(&a);
  struct sockaddr_ll own = {.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL), .sll_ifindex = index};
  if (a.failed) return NULL;
  return result_int(&a, bind(fd, (struct sockaddr *)&own, sizeof own) < 0 ? -errno : 0);
}

/* packetFanout(fd, group, mode) -> the group that the socket has joined, or -errno: PACKET_FANOUT */
static napi_value call_packet_fanout(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a), group = arg_int(&a), mode = arg_int(&a);
  if (a.failed) return NULL;
  uint32_t value = (uint32_t)mode << 16 | (uint16_t)group;
  socklen_t size = sizeof value;
  if (setsockopt(fd, SHIM_SOL_PACKET, PACKET_FANOUT, &value, size) < 0) return result_int(&a, -errno);
  if (getsockopt(fd, SHIM_SOL_PACKET, PACKET_FANOUT, &value, &size) < 0) return result_int(&a, -errno);
  return result_int(&a, (uint16_t)value);
}

/* packetFilter(fd, program): SO_ATTACH_FILTER, with the bytes of a classic BPF program */
static napi_value call_packet_filter(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a);
  size_t bytes = 0;
  void *code = arg_array(&a, napi_uint8_array, &bytes, NULL);
  if (a.failed) return NULL;
  if (bytes > BPF_MAXINSNS * sizeof(struct sock_filter)) return result_int(&a, -EINVAL);
  struct sock_fprog program = {.len = (unsigned short)(bytes / sizeof(struct sock_filter)), .filter = code};
  return result_int(&a, setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program) < 0 ? -errno : 0);
}

/* packetReceive(fd, bytes, origin) -> bytes read or -errno; origin gets the frame's interface and its PACKET_* type */
static napi_value call_packet_receive(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a);
  size_t room = 0, words = 0;
  void *bytes = arg_array(&a, napi_uint8_array, &room, NULL);
  int32_t *origin = arg_array(&a, napi_int32_array, &words, NULL);
  if (a.failed) return NULL;
  if (words < 2) return result_int(&a, -EINVAL);
  struct sockaddr_ll from = {0};
  socklen_t size = sizeof from;
  ssize_t length = recvfrom(fd, bytes, room, 0, (struct sockaddr *)&from, &size);
  if (length < 0) return result_int(&a, -errno);
  origin[0] = from.sll_ifindex;
  origin[1] = from.sll_pkttype;
  return result_int(&a, (int32_t)length);
}

/* The words that packetCapture reports; src/stack/host/packet-tap.ts has the same table. */
enum { FACT_INTERFACE, FACT_TYPE, FACT_PROTOCOL, FACT_SECONDS, FACT_MICROS, FACT_STATUS, FACT_NETWORK, FACT_TAG, FACTS };

/* packetCapture(fd, bytes, facts) -> the frame's whole length or -errno; needs SO_TIMESTAMP and PACKET_AUXDATA */
static napi_value call_packet_capture(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a);
  size_t room = 0, words = 0;
  void *bytes = arg_array(&a, napi_uint8_array, &room, NULL);
  int32_t *facts = arg_array(&a, napi_int32_array, &words, NULL);
  if (a.failed) return NULL;
  if (words < FACTS) return result_int(&a, -EINVAL);
  struct sockaddr_ll from = {0};
  struct iovec part = {.iov_base = bytes, .iov_len = room};
  _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct timeval)) + CMSG_SPACE(sizeof(struct tpacket_auxdata))];
  struct msghdr message = {.msg_name = &from, .msg_namelen = sizeof from, .msg_iov = &part, .msg_iovlen = 1};
  message.msg_control = control;
  message.msg_controllen = sizeof control;
  ssize_t length = recvmsg(fd, &message, MSG_TRUNC);
  if (length < 0) return result_int(&a, -errno);
  struct timeval time = {0};
  struct tpacket_auxdata aux = {0};
  for (size_t at = 0; at + sizeof(struct cmsghdr) <= message.msg_controllen;) {
    struct cmsghdr *one = (struct cmsghdr *)(control + at);
    if (one->cmsg_level == SOL_SOCKET && one->cmsg_type == SCM_TIMESTAMP && one->cmsg_len >= CMSG_LEN(sizeof time))
      memcpy(&time, CMSG_DATA(one), sizeof time);
    if (one->cmsg_level == SHIM_SOL_PACKET && one->cmsg_type == PACKET_AUXDATA && one->cmsg_len >= CMSG_LEN(sizeof aux))
      memcpy(&aux, CMSG_DATA(one), sizeof aux);
    at += CMSG_ALIGN(one->cmsg_len);
  }
  facts[FACT_INTERFACE] = from.sll_ifindex;
  facts[FACT_TYPE] = from.sll_pkttype;
  facts[FACT_PROTOCOL] = ntohs(from.sll_protocol);
  facts[FACT_SECONDS] = (int32_t)(uint32_t)time.tv_sec;
  facts[FACT_MICROS] = (int32_t)time.tv_usec;
  facts[FACT_STATUS] = (int32_t)aux.tp_status;
  facts[FACT_NETWORK] = aux.tp_net;
  facts[FACT_TAG] = (int32_t)((uint32_t)aux.tp_vlan_tpid << 16 | aux.tp_vlan_tci);
  return result_int(&a, (int32_t)length);
}

/* packetDropped(fd) -> frames without room since the last call, or -errno: PACKET_STATISTICS */
static napi_value call_packet_dropped(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a);
  if (a.failed) return NULL;
  struct tpacket_stats stats;
  socklen_t size = sizeof stats;
  if (getsockopt(fd, SHIM_SOL_PACKET, PACKET_STATISTICS, &stats, &size) < 0) return result_int(&a, -errno);
  return result_int(&a, stats.tp_drops > INT32_MAX ? INT32_MAX : (int32_t)stats.tp_drops);
}

static const struct method methods[] = {
    {"packetOpen", call_packet_open},
    {"packetOption", call_packet_option},
    {"packetJoin", call_packet_join},
    {"packetBind", call_packet_bind},
    {"packetFanout", call_packet_fanout},
    {"packetFilter", call_packet_filter},
    {"packetReceive", call_packet_receive},
    {"packetCapture", call_packet_capture},
    {"packetDropped", call_packet_dropped},
};

bool define_packet(napi_env env, napi_value exports, struct shim *shim) {
  return define_methods(env, exports, shim, methods, METHOD_COUNT(methods));
}
