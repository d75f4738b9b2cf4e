/* Calls for a thread that emulates links in real time. See sched_setattr(2), sigaction(2). */
#include "shim.h"

#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Defined here because C libraries declare it only since 2025. */
struct shim_sched_attr {
  uint32_t size, policy;
  uint64_t flags;
  int32_t nice;
  uint32_t priority;
  uint64_t runtime, deadline, period;
};
enum { POLICY_OTHER = 0, FLAG_RESET_ON_FORK = 1 };

/*
 * shortenSlice(us) -> 0 or -errno. New threads and programs get the default again. That would also take a raised
 * priority from them, so a thread with one, or with another policy, is left as it is.
 */
static napi_value call_shorten_slice(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t us = arg_int(&a);
  struct shim_sched_attr attr = {0};
  if (a.failed) return NULL;
  if (us <= 0) return result_int(&a, -EINVAL);
  if (syscall(SYS_sched_getattr, 0, &attr, sizeof attr, 0) != 0) return result_int(&a, -errno);
  if (attr.policy != POLICY_OTHER || attr.nice < 0) return result_int(&a, -EALREADY);
  attr.size = sizeof attr;
  attr.flags = FLAG_RESET_ON_FORK;
  attr.runtime = (uint64_t)us * 1000;
  return result_int(&a, syscall(SYS_sched_setattr, 0, &attr, 0) == 0 ? 0 : -errno);
}

static _Atomic int64_t urged_at;

static void note_urgent(int signal) {
  (void)signal;
  atomic_store(&urged_at, (int64_t)clock_us());
}

/* watchUrgent() -> 0 or -errno; notes the time of each SIGURG from now on, unless that signal has a handler */
static napi_value call_watch_urgent(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  struct sigaction old, action = {.sa_handler = note_urgent, .sa_flags = SA_RESTART};
  if (sigaction(SIGURG, NULL, &old) != 0) return result_int(&a, -errno);
  if (old.sa_handler != SIG_DFL) return result_int(&a, -EALREADY);
  return result_int(&a, sigaction(SIGURG, &action, NULL) == 0 ? 0 : -errno);
}

/* urgedAt() -> now() at the last SIGURG of the process; 0 if there was none */
static napi_value call_urged_at(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  return result_double(&a, (double)atomic_load(&urged_at));
}

/* awakeUs() -> the time that this thread's event loop has turned without work because of stayAwake */
static napi_value call_awake_us(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  return a.failed ? NULL : result_double(&a, a.shim->awake_us);
}

static const struct method methods[] = {
    {"shortenSlice", call_shorten_slice},
    {"watchUrgent", call_watch_urgent},
    {"urgedAt", call_urged_at},
    {"awakeUs", call_awake_us},
};

bool define_pace(napi_env env, napi_value exports, struct shim *shim) {
  return define_methods(env, exports, shim, methods, METHOD_COUNT(methods));
}
