/* The module's start: one `shim` per environment, with the calls of all other files. */
#include "shim.h"

#include <errno.h>
#include <stdlib.h>

#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/timerfd.h>

/* now() -> microseconds of CLOCK_BOOTTIME, which goes on while the machine sleeps */
static napi_value call_now(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  return result_double(&a, clock_us());
}

/* timerOpen() -> a timerfd on the clock of now(), or -errno */
static napi_value call_timer_open(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int fd = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
  return result_int(&a, fd >= 0 ? fd : -errno);
}

/* timerSet(fd, us) -> 0 or -errno; the timer is readable in `us` and not before; 0 disarms it */
static napi_value call_timer_set(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a), us = arg_int(&a);
  if (a.failed) return NULL;
  struct itimerspec when = {.it_value = {.tv_sec = us / 1000000, .tv_nsec = us % 1000000 * 1000L}};
  return result_int(&a, timerfd_settime(fd, 0, &when, NULL) == 0 ? 0 : -errno);
}

/* parentDeathSignal(signal): the kernel sends it to this process when the thread that started it ends; 0 clears. */
static napi_value call_parent_death_signal(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t signal = arg_int(&a);
  if (a.failed) return NULL;
  return result_int(&a, prctl(PR_SET_PDEATHSIG, (unsigned long)signal) == 0 ? 0 : -errno);
}

/* fileLock(fd): flock(2), exclusive, without waiting: -EAGAIN if another open file has it. Ends with the descriptor. */
static napi_value call_file_lock(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a);
  if (a.failed) return NULL;
  return result_int(&a, flock(fd, LOCK_EX | LOCK_NB) == 0 ? 0 : -errno);
}

static void free_shim(napi_env env, void *data, void *hint) {
  struct shim *shim = data;
  (void)env;
  (void)hint;
  for (size_t i = 0; i < shim->arenas.used; i++) free(shim->arenas.items[i]);
  ring_close(&shim->ring);
  free(shim);
}

static const struct method methods[] = {
    {"now", call_now},
    {"timerOpen", call_timer_open},
    {"timerSet", call_timer_set},
    {"parentDeathSignal", call_parent_death_signal},
    {"fileLock", call_file_lock},
};

NAPI_MODULE_INIT() {
  struct shim *shim = calloc(1, sizeof *shim);
  if (shim == NULL) {
    throw_errno(env, "module", ENOMEM);
    return NULL;
  }
  shim->env = env;
  if (failed(env, napi_set_instance_data(env, shim, free_shim, NULL))) {
    free(shim);
    return NULL;
  }
  if (!define_tls(env, exports, shim)) return NULL;
  if (!define_socket(env, exports, shim) || !define_datagram(env, exports, shim)) return NULL;
  if (!define_files(env, exports, shim)) return NULL;
  if (!define_methods(env, exports, shim, methods, METHOD_COUNT(methods)) || !define_arena(env, exports, shim) ||
      !define_port(env, exports, shim) || !define_tun(env, exports, shim) || !define_namespace(env, exports, shim) ||
      !define_abstract(env, exports, shim) || !define_guest(env, exports, shim) ||
      !define_process(env, exports, shim) || !define_terminal(env, exports, shim) ||
      !define_netlink(env, exports, shim) || !define_ipc(env, exports, shim) ||
      !define_packet(env, exports, shim) || !define_pace(env, exports, shim))
    return NULL;
  if (!define_aead(env, exports, shim) || !define_udp(env, exports, shim)) return NULL;
  return exports;
}
