/* System calls for starting and ending other programs that Node lacks. See pipe(2), prctl(2), waitid(2). */
#include "shim.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* pipeMake(into): its first two words become the end for reading and the end for writing; both close on exec. */
static napi_value call_pipe_make(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  size_t words = 0;
  int32_t *into = arg_array(&a, napi_int32_array, &words, NULL);
  if (a.failed) return NULL;
  if (words < 2) return result_int(&a, -EINVAL);
  return result_int(&a, pipe2(into, O_CLOEXEC) == 0 ? 0 : -errno);
}

/* closeOnExec(fd): programs that this process starts do not inherit it. */
static napi_value call_close_on_exec(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a);
  if (a.failed) return NULL;
  return result_int(&a, fcntl(fd, F_SETFD, FD_CLOEXEC) == 0 ? 0 : -errno);
}

/* adoptOrphans(): descendants whose parent ends become children of this process, not of init. */
static napi_value call_adopt_orphans(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  return result_int(&a, prctl(PR_SET_CHILD_SUBREAPER, 1UL) == 0 ? 0 : -errno);
}

/* reapChild(except) -> the child that was reaped; 0 if none has ended, or `except` is next; -ECHILD without children */
static napi_value call_reap_child(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t except = arg_int(&a);
  siginfo_t ended = {0};
  if (a.failed) return NULL;
  if (waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) != 0) return result_int(&a, -errno);
  if (ended.si_pid == 0 || ended.si_pid == except) return result_int(&a, 0);
  pid_t reaped = waitpid(ended.si_pid, NULL, WNOHANG);
  return result_int(&a, reaped < 0 ? -errno : reaped);
}

/* newSession(): setsid(2). */
static napi_value call_new_session(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  return result_int(&a, setsid() < 0 ? -errno : 0);
}

static const struct method methods[] = {
    {"pipeMake", call_pipe_make},   {"closeOnExec", call_close_on_exec}, {"adoptOrphans", call_adopt_orphans},
    {"reapChild", call_reap_child}, {"newSession", call_new_session},
};

bool define_process(napi_env env, napi_value exports, struct shim *shim) {
  return define_methods(env, exports, shim, methods, METHOD_COUNT(methods));
}
