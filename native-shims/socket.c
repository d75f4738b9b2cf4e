/* Internet sockets of the host, and an epoll set for any number of them. src/stack/host/socket-calls.ts has the types. */
#include "shim.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/sockios.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

enum { EVENTS_MAX = 64, NAME_WORDS = 5, OPTION_BYTES_MAX = 4096 };

union address {
  struct sockaddr any;
  struct sockaddr_in v4;
  struct sockaddr_in6 v6;
};

static napi_value result_call(struct args *a, int result) { return result_int(a, result < 0 ? -errno : result); }

static napi_value call_open(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t family = arg_int(&a), type = arg_int(&a), protocol = arg_int(&a);
  if (a.failed) return NULL;
  return result_call(&a, socket(family == 4 ? AF_INET : AF_INET6, type | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol));
}

static napi_value bind_or_connect(napi_env env, napi_callback_info info, bool binds) {
  struct args a = args_begin(env, info);
  char text[64];
  int32_t fd = arg_int(&a), error = arg_string(&a, text, sizeof text), port = arg_int(&a);
  if (a.failed) return NULL;
  if (error != 0 || port < 0 || port > UINT16_MAX) return result_int(&a, -EINVAL);
  /* Both families have the port at the same offset. */
  union address to = {.v6 = {.sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port)}};
  if (inet_pton(AF_INET6, text, &to.v6.sin6_addr) != 1) {
    if (inet_pton(AF_INET, text, &to.v4.sin_addr) != 1) return result_int(&a, -EINVAL);
    to.v4.sin_family = AF_INET;
  }
  return result_call(&a, binds ? bind(fd, &to.any, sizeof to) : connect(fd, &to.any, sizeof to));
}

static napi_value call_bind(napi_env env, napi_callback_info info) { return bind_or_connect(env, info, true); }
static napi_value call_connect(napi_env env, napi_callback_info info) { return bind_or_connect(env, info, false); }

static napi_value call_listen(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a), backlog = arg_int(&a);
  return a.failed ? NULL : result_call(&a, listen(fd, backlog));
}

static napi_value call_name(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  size_t count = 0;
  int32_t fd = arg_int(&a), peer = arg_int(&a);
  uint32_t *words = arg_array(&a, napi_int32_array, &count, NULL);
  if (a.failed) return NULL;
  if (count < NAME_WORDS) return result_int(&a, -EINVAL);
  union address name = {.v6 = {0}};
  socklen_t size = sizeof name;
  if ((peer ? getpeername(fd, &name.any, &size) : getsockname(fd, &name.any, &size)) < 0) return result_call(&a, -1);
  uint32_t mapped[4] = {0, 0, htonl(0xffff), name.v4.sin_addr.s_addr};
  for (int i = 0; i < 4; i++)
    words[i] = ntohl(name.any.sa_family == AF_INET ? mapped[i] : name.v6.sin6_addr.s6_addr32[i]);
  words[4] = ntohs(name.v6.sin6_port);
  return result_int(&a, 0);
}

static napi_value call_error(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int fd = arg_int(&a), error = 0;
  socklen_t size = sizeof error;
  return a.failed ? NULL : result_int(&a, getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) < 0 ? -errno : -error);
}

static napi_value call_unsent(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int fd = arg_int(&a), bytes = 0;
  return a.failed ? NULL : result_int(&a, ioctl(fd, SIOCOUTQ, &bytes) < 0 ? -errno : bytes);
}

static napi_value call_shutdown(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a);
  return a.failed ? NULL : result_call(&a, shutdown(fd, SHUT_WR));
}

static napi_value call_reset_on_close(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a);
  struct linger linger = {.l_onoff = arg_int(&a)};
  return a.failed ? NULL : result_call(&a, setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof linger));
}

static napi_value call_option(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a), level = arg_int(&a), option = arg_int(&a);
  struct region value = arg_bytes(&a);
  int32_t writes = arg_int(&a);
  if (a.failed) return NULL;
  if (value.length > OPTION_BYTES_MAX) return result_int(&a, -EINVAL);
  socklen_t size = (socklen_t)value.length;
  int result = writes ? setsockopt(fd, level, option, value.base, size) : getsockopt(fd, level, option, value.base, &size);
  return result_call(&a, result < 0 ? result : (int)size);
}

static napi_value call_epoll_open(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  return result_call(&a, epoll_create1(EPOLL_CLOEXEC));
}

static napi_value call_epoll_add(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t set = arg_int(&a), fd = arg_int(&a), events = arg_int(&a), tag = arg_int(&a);
  struct epoll_event event = {.events = (uint32_t)events, .data.u64 = (uint64_t)tag << 32 | (uint32_t)fd};
  return a.failed ? NULL : result_call(&a, epoll_ctl(set, EPOLL_CTL_ADD, fd, &event));
}

static napi_value call_epoll_take(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  size_t room = 0;
  int32_t set = arg_int(&a);
  uint32_t *words = arg_array(&a, napi_int32_array, &room, NULL);
  if (a.failed) return NULL;
  struct epoll_event events[EVENTS_MAX];
  int count = epoll_wait(set, events, room / 3 < EVENTS_MAX ? (int)(room / 3) : EVENTS_MAX, 0);
  for (int i = 0; i < count; i++) {
    *words++ = (uint32_t)events[i].data.u64;
    *words++ = events[i].events;
    *words++ = (uint32_t)(events[i].data.u64 >> 32);
  }
  return result_call(&a, count);
}

static const struct method methods[] = {
    {"socketOpen", call_open},      {"socketBind", call_bind},         {"socketConnect", call_connect},
    {"socketListen", call_listen},  {"socketName", call_name},         {"socketError", call_error},
    {"socketUnsent", call_unsent},  {"socketShutdown", call_shutdown}, {"socketResetOnClose", call_reset_on_close},
    {"epollOpen", call_epoll_open}, {"epollAdd", call_epoll_add},      {"epollTake", call_epoll_take},
    {"socketOption", call_option},
};

bool define_socket(napi_env env, napi_value exports, struct shim *shim) {
  return define_methods(env, exports, shim, methods, METHOD_COUNT(methods));
}
