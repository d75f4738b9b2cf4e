/* Unix sockets with abstract names, which belong to a network namespace and end with their last descriptor. See unix(7). */
#include "shim.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum { BACKLOG = 16 };

static int open_named(const struct sockaddr_un *address, bool listens) {
  socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + strlen(address->sun_path + 1));
  const struct sockaddr *name = (const struct sockaddr *)address;
  int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return -errno;
  if (listens ? bind(fd, name, size) == 0 && listen(fd, BACKLOG) == 0 : connect(fd, name, size) == 0) return fd;
  int error = errno;
  close(fd);
  return -error;
}

static napi_value open_abstract(napi_env env, napi_callback_info info, bool listens) {
  struct args a = args_begin(env, info);
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  char path[PATH_BYTES];
  int saved = -1;
  int32_t bad_path = arg_string(&a, path, sizeof path);
  int32_t bad_name = arg_string(&a, address.sun_path + 1, sizeof address.sun_path - 1);
  if (a.failed) return NULL;
  if (bad_path != 0 || bad_name != 0) return result_int(&a, bad_path != 0 ? bad_path : bad_name);
  int error = netns_enter(path, &saved);
  if (error != 0) return result_int(&a, error);
  int fd = open_named(&address, listens);
  return netns_result(&a, saved, fd);
}

/* abstractListen(namespace, name) -> fd or -errno */
static napi_value call_listen(napi_env env, napi_callback_info info) { return open_abstract(env, info, true); }

/* abstractConnect(namespace, name) -> fd or -errno */
static napi_value call_connect(napi_env env, napi_callback_info info) { return open_abstract(env, info, false); }

static const struct method methods[] = {{"abstractListen", call_listen}, {"abstractConnect", call_connect}};

bool define_abstract(napi_env env, napi_value exports, struct shim *shim) {
  return define_methods(env, exports, shim, methods, METHOD_COUNT(methods));
}
