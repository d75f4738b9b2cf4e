/* The library's calls for JavaScript. src/tools/copies/library.ts describes them. */
#include "copy-count.h"

#include <errno.h>
#include <node_api.h>
#include <stdio.h>
#include <stdlib.h>

#define TEXT_BYTES 8192

/* Shells and other programs load this library too, and have no Node-API. */
#pragma weak napi_create_int64
#pragma weak napi_create_string_utf8
#pragma weak napi_define_properties
#pragma weak napi_get_cb_info
#pragma weak napi_get_value_int64
#pragma weak napi_get_value_string_utf8

char *__cxa_demangle(const char *name, char *into, size_t *length, int *status) __attribute__((weak));

static napi_value argument(napi_env env, napi_callback_info info, int index) {
  napi_value values[2] = {0};
  return napi_get_cb_info(env, info, &(size_t){2}, values, NULL, NULL) == napi_ok ? values[index] : NULL;
}

static bool text_argument(napi_env env, napi_callback_info info, char *text) {
  return napi_get_value_string_utf8(env, argument(env, info, 0), text, TEXT_BYTES, NULL) == napi_ok;
}

static napi_value number(napi_env env, int64_t value) {
  napi_value result;
  return napi_create_int64(env, value, &result) == napi_ok ? result : NULL;
}

static napi_value call_start(napi_env env, napi_callback_info info) {
  (void)info;
  if (table == NULL) return number(env, 0);
  if (!is_counting) add_kernel_rows();
  is_counting = true;
  remember_copies();
  return number(env, table->shortest_bytes);
}

static napi_value call_divert(napi_env env, napi_callback_info info) {
  (void)env, (void)info;
  diverted_bytes = 0;
  return NULL;
}

static napi_value call_resume(napi_env env, napi_callback_info info) {
  (void)info;
  int64_t bytes = diverted_bytes;
  diverted_bytes = -1;
  return number(env, bytes);
}

static napi_value call_row_of(napi_env env, napi_callback_info info) {
  char key[TEXT_BYTES];
  return number(env, is_counting && text_argument(env, info, key) ? row_of(key) : 0);
}

static napi_value call_add(napi_env env, napi_callback_info info) {
  int64_t row, bytes;
  if (napi_get_value_int64(env, argument(env, info, 0), &row) == napi_ok &&
      napi_get_value_int64(env, argument(env, info, 1), &bytes) == napi_ok && is_counting)
    add_to_row((uint64_t)row % ROW_COUNT, bytes);
  return NULL;
}

static napi_value call_take_back(napi_env env, napi_callback_info info) {
  int64_t bytes;
  bool is_taken = napi_get_value_int64(env, argument(env, info, 0), &bytes) == napi_ok && take_back(bytes);
  return number(env, is_taken ? bytes : 0);
}

static napi_value call_forget(napi_env env, napi_callback_info info) {
  (void)env, (void)info;
  forget_copies();
  return NULL;
}

static napi_value call_traced_bytes(napi_env env, napi_callback_info info) {
  (void)info;
  return number(env, table == NULL ? 0 : table->traced_bytes);
}

static napi_value call_mark_relay(napi_env env, napi_callback_info info) {
  int64_t fd;
  if (napi_get_value_int64(env, argument(env, info, 0), &fd) == napi_ok) mark_relay(fd);
  return NULL;
}

uint32_t other_program_row;

/* Without Node-API, this process is not Node.js. */
void note_if_other_program(void) {
  char key[512];
  snprintf(key, sizeof key, "unseen\nprograms\n%s", program_invocation_short_name);
  if (napi_create_int64 == NULL) add_to_row(other_program_row = row_of(key), 0);
}

static napi_value call_demangle(napi_env env, napi_callback_info info) {
  char symbol[TEXT_BYTES];
  char *name = __cxa_demangle && text_argument(env, info, symbol) ? __cxa_demangle(symbol, NULL, NULL, NULL) : NULL;
  napi_value result;
  bool has_name = name != NULL && napi_create_string_utf8(env, name, NAPI_AUTO_LENGTH, &result) == napi_ok;
  free(name);
  return has_name ? result : argument(env, info, 0);
}

EXPORT napi_value napi_register_module_v1(napi_env env, napi_value exports) {
  static const napi_property_descriptor methods[] = {
      {.utf8name = "start", .method = call_start},   {.utf8name = "divert", .method = call_divert},
      {.utf8name = "resume", .method = call_resume}, {.utf8name = "rowOf", .method = call_row_of},
      {.utf8name = "add", .method = call_add},       {.utf8name = "demangle", .method = call_demangle},
      {.utf8name = "forget", .method = call_forget}, {.utf8name = "takeBack", .method = call_take_back},
      {.utf8name = "tracedBytes", .method = call_traced_bytes},
      {.utf8name = "markRelay", .method = call_mark_relay},
  };
  return napi_define_properties(env, exports, sizeof methods / sizeof *methods, methods) == napi_ok ? exports : NULL;
}
