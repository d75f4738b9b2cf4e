/* Pseudo-terminals and serial lines. See pty(7), termios(3), ioctl_tty(2). */
#include "shim.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <termios.h>

/* terminalUnlock(master) -> the path of the other end of an open /dev/ptmx, which can be opened from now on */
static napi_value call_terminal_unlock(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a);
  char path[PATH_BYTES];
  if (a.failed) return NULL;
  if (grantpt(fd) != 0 || unlockpt(fd) != 0) return result_int(&a, -errno);
  int error = ptsname_r(fd, path, sizeof path);
  return error == 0 ? result_string(&a, path) : result_int(&a, -error);
}

/* terminalResize(fd, columns, rows): the foreground job gets SIGWINCH. */
static napi_value call_terminal_resize(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a);
  struct winsize size = {0};
  size.ws_col = (unsigned short)arg_int(&a);
  size.ws_row = (unsigned short)arg_int(&a);
  if (a.failed) return NULL;
  return result_int(&a, ioctl(fd, TIOCSWINSZ, &size) == 0 ? 0 : -errno);
}

/* terminalUtf8(fd): erasing a character removes all of its bytes. */
static napi_value call_terminal_utf8(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a);
  struct termios modes;
  if (a.failed) return NULL;
  if (tcgetattr(fd, &modes) != 0) return result_int(&a, -errno);
  modes.c_iflag |= IUTF8;
  return result_int(&a, tcsetattr(fd, TCSANOW, &modes) == 0 ? 0 : -errno);
}

#define SPEED(baud) {baud, B##baud}
static const struct {
  int32_t baud;
  speed_t code;
} speeds[] = {
    SPEED(300),    SPEED(1200),   SPEED(2400),    SPEED(4800),    SPEED(9600),
    SPEED(19200),  SPEED(38400),  SPEED(57600),   SPEED(115200),  SPEED(230400),
    SPEED(460800), SPEED(921600), SPEED(1000000), SPEED(1500000), SPEED(3000000),
};

/* terminalRaw(fd, baud): cfmakeraw(3). With a speed other than 0 also 8N1, without flow control or modem lines. */
static napi_value call_terminal_raw(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  int32_t fd = arg_int(&a);
  int32_t baud = arg_int(&a);
  struct termios modes;
  if (a.failed) return NULL;
  if (tcgetattr(fd, &modes) != 0) return result_int(&a, -errno);
  cfmakeraw(&modes);
  if (baud != 0) {
    size_t at = 0, count = sizeof speeds / sizeof speeds[0];
    while (at < count && speeds[at].baud != baud) at++;
    if (at == count) return result_int(&a, -EINVAL);
    modes.c_iflag &= ~(tcflag_t)IXOFF;
    modes.c_cflag = (modes.c_cflag & ~(tcflag_t)(CSTOPB | CRTSCTS)) | CLOCAL | CREAD;
    if (cfsetispeed(&modes, speeds[at].code) != 0 || cfsetospeed(&modes, speeds[at].code) != 0)
      return result_int(&a, -errno);
  }
  return result_int(&a, tcsetattr(fd, TCSANOW, &modes) == 0 ? 0 : -errno);
}

static const struct method methods[] = {
    {"terminalUnlock", call_terminal_unlock},
    {"terminalResize", call_terminal_resize},
    {"terminalUtf8", call_terminal_utf8},
    {"terminalRaw", call_terminal_raw},
};

bool define_terminal(napi_env env, napi_value exports, struct shim *shim) {
  return define_methods(env, exports, shim, methods, METHOD_COUNT(methods));
}
