/*
 * ChaCha20-Poly1305 for batches, by the OpenSSL that Node contains. Its functions are declared here, and weak: the shim
 * builds without OpenSSL's headers, and loads into a Node that does not export them.
 */
#include "shim.h"

#include <errno.h>

#define WEAK __attribute__((weak))
struct evp_cipher_st;
struct evp_cipher_ctx_st;
WEAK void ERR_clear_error(void);
WEAK const struct evp_cipher_st *EVP_chacha20_poly1305(void);
WEAK struct evp_cipher_ctx_st *EVP_CIPHER_CTX_new(void);
WEAK void EVP_CIPHER_CTX_free(struct evp_cipher_ctx_st *context);
WEAK int EVP_CIPHER_CTX_ctrl(struct evp_cipher_ctx_st *context, int type, int argument, void *data);
WEAK int EVP_CipherInit_ex(struct evp_cipher_ctx_st *context, const struct evp_cipher_st *cipher, void *engine,
                           const uint8_t *key, const uint8_t *nonce, int encrypts);
WEAK int EVP_CipherUpdate(struct evp_cipher_ctx_st *context, uint8_t *to, int *written, const uint8_t *from, int length);
WEAK int EVP_CipherFinal_ex(struct evp_cipher_ctx_st *context, uint8_t *to, int *written);

enum { CTRL_GET_TAG = 0x10, CTRL_SET_TAG = 0x11, KEY_BYTES = 32, TAG_BYTES = 16, NONCE_BYTES = 12 };

/* src/stack/driver/wireguard/carrier.ts has the same words. */
struct job {
  int32_t from, to, length;
  uint32_t counter[2];
};

static bool available(void) {
  return EVP_chacha20_poly1305 && EVP_CIPHER_CTX_new && EVP_CIPHER_CTX_free && EVP_CIPHER_CTX_ctrl &&
         EVP_CipherInit_ex && EVP_CipherUpdate && EVP_CipherFinal_ex && ERR_clear_error;
}

static bool run_job(struct evp_cipher_ctx_st *context, const struct job *job, uint8_t *from, uint8_t *to, bool seals) {
  uint8_t nonce[NONCE_BYTES] = {0};
  int written;
  for (int i = 0; i < 8; i++) nonce[4 + i] = (uint8_t)(job->counter[i / 4] >> 8 * (i % 4));
  return EVP_CipherInit_ex(context, NULL, NULL, NULL, nonce, seals) == 1 &&
         (seals || EVP_CIPHER_CTX_ctrl(context, CTRL_SET_TAG, TAG_BYTES, from + job->length) == 1) &&
         EVP_CipherUpdate(context, to, &written, from, job->length) == 1 &&
         EVP_CipherFinal_ex(context, to + job->length, &written) == 1 &&
         (!seals || EVP_CIPHER_CTX_ctrl(context, CTRL_GET_TAG, TAG_BYTES, to + job->length) == 1);
}

/* A context lives for one call, so no key stays here. */
static int32_t run_jobs(const uint8_t *key, struct region from, struct region to, struct job *jobs, int32_t count,
                        bool seals) {
  struct evp_cipher_ctx_st *context = EVP_CIPHER_CTX_new();
  int32_t result = context == NULL ? -ENOMEM : 0;
  bool has_failed = false;
  if (result == 0 && EVP_CipherInit_ex(context, EVP_chacha20_poly1305(), NULL, key, NULL, seals) != 1) result = -ENOTSUP;
  for (int32_t i = 0; i < count && result == 0; i++) {
    const struct job job = jobs[i];
    int64_t sealed = (int64_t)job.length + TAG_BYTES;
    if (job.length < 0 || !in_bounds(job.from, seals ? job.length : sealed, from.length) ||
        !in_bounds(job.to, seals ? sealed : job.length, to.length))
      result = -EINVAL;
    else if (!run_job(context, &job, from.base + job.from, to.base + job.to, seals)) {
      jobs[i].length = -1;
      has_failed = true;
      if (seals) result = -EIO;
    }
  }
  EVP_CIPHER_CTX_free(context);
  /* Node shares OpenSSL's error queue, and would take an entry for a failure of its next TLS connection. */
  if (has_failed || result != 0) ERR_clear_error();
  return result;
}

static napi_value call_jobs(napi_env env, napi_callback_info info, bool seals) {
  struct args a = args_begin(env, info);
  size_t words = 0;
  struct region key = arg_bytes(&a), from = arg_bytes(&a), to = arg_bytes(&a);
  struct job *jobs = arg_array(&a, napi_int32_array, &words, NULL);
  int32_t count = arg_int(&a);
  if (a.failed) return NULL;
  if (!available()) return result_int(&a, -ENOSYS);
  if (key.length != KEY_BYTES || !in_bounds(0, count, words * sizeof(int32_t) / sizeof *jobs))
    return result_int(&a, -EINVAL);
  return result_int(&a, run_jobs(key.base, from, to, jobs, count, seals));
}

/* aeadSeal(key, from, to, jobs, count) -> 0 or -errno */
static napi_value call_seal(napi_env env, napi_callback_info info) { return call_jobs(env, info, true); }

/* aeadOpen(key, from, to, jobs, count) -> 0 or -errno; a job with a wrong tag gets the length -1 */
static napi_value call_open(napi_env env, napi_callback_info info) { return call_jobs(env, info, false); }

/* aeadAvailable() -> 1 or 0 */
static napi_value call_available(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  return result_int(&a, available());
}

static const struct method methods[] = {
    {"aeadAvailable", call_available}, {"aeadSeal", call_seal}, {"aeadOpen", call_open}};

bool define_aead(napi_env env, napi_value exports, struct shim *shim) {
  return define_methods(env, exports, shim, methods, METHOD_COUNT(methods));
}
