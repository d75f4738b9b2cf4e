/*
 * TLS by the OpenSSL inside Node, from memory to memory. No descriptor is involved: each call lends OpenSSL its input
 * and output. Output for which a call has no room (handshake messages, alerts) is kept until tlsOutput fetches it.
 */
#include "openssl-tls.h"
#include "shim.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { CONTEXT = 0x746c7343, SESSION = 0x746c7353, TEXT_BYTES = 512 };
/* The words of the status array; src/distributed/trust/tls/shim-calls.ts has the same numbers. */
enum { STATUS_CONSUMED, STATUS_KEPT, STATUS_MORE, STATUS_WORDS };

struct context {
  uint32_t kind;
  SSL_CTX *ssl;
};

struct session {
  uint32_t kind;
  SSL *ssl;
  /* The memory of the running call. */
  struct region in, out;
  uint8_t *kept;
  size_t kept_bytes;
  /* Set only during tlsHandshake. */
  napi_env env;
  napi_value verify;
  unsigned long error;
  unsigned protocols_bytes;
  uint8_t protocols[];
};

static void advance(struct region *r, size_t bytes) {
  r->base += bytes;
  r->length -= bytes;
}

/* ---- what OpenSSL calls */

static int bio_read(BIO *bio, char *into, int room) {
  struct session *s = BIO_get_data(bio);
  size_t bytes = s->in.length < (size_t)room ? s->in.length : (size_t)room;
  if (bytes == 0) {
    BIO_set_flags(bio, BIO_RETRY_READ);
    return -1;
  }
  BIO_clear_flags(bio, BIO_RETRY_READ);
  memcpy(into, s->in.base, bytes);
  advance(&s->in, bytes);
  return (int)bytes;
}

static int bio_write(BIO *bio, const char *from, int length) {
  struct session *s = BIO_get_data(bio);
  size_t bytes = (size_t)length;
  BIO_clear_flags(bio, BIO_RETRY_READ);
  if (length <= 0) return 0;
  if (s->kept_bytes == 0 && bytes <= s->out.length) {
    memcpy(s->out.base, from, bytes);
    advance(&s->out, bytes);
    return length;
  }
  uint8_t *grown = realloc(s->kept, s->kept_bytes + bytes);
  if (grown == NULL) return -1;
  memcpy(grown + s->kept_bytes, from, bytes);
  s->kept = grown;
  s->kept_bytes += bytes;
  return length;
}

static long bio_control(BIO *bio, int command, long number, void *pointer) {
  (void)bio, (void)number, (void)pointer;
  return command == BIO_CTRL_FLUSH;
}

static int select_protocol(SSL *ssl, const uint8_t **out, uint8_t *out_bytes, const uint8_t *offered, unsigned bytes,
                           void *unused) {
  struct session *s = BIO_get_data(SSL_get_rbio(ssl));
  (void)unused;
  if (s->protocols_bytes == 0) return SSL_TLSEXT_ERR_NOACK;
  int found = SSL_select_next_proto((uint8_t **)out, out_bytes, s->protocols, s->protocols_bytes, offered, bytes);
  return found == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

/* Passes the peer's chain to JavaScript. Returns its answer: 0 or an X509_V_ERR number. Any mishap refuses. */
static int32_t ask_verify(struct session *s, const void *chain) {
  napi_env env = s->env;
  napi_value list, item, answer;
  int32_t verdict = X509_V_ERR_CERT_REJECTED;
  if (env == NULL || failed(env, napi_create_array(env, &list))) return verdict;
  for (int i = 0; i < OPENSSL_sk_num(chain); i++) {
    const X509 *certificate = OPENSSL_sk_value(chain, i);
    int bytes = i2d_X509(certificate, NULL);
    void *data = NULL;
    if (bytes <= 0 || failed(env, napi_create_buffer(env, (size_t)bytes, &data, &item))) return verdict;
    uint8_t *at = data;
    if (i2d_X509(certificate, &at) != bytes || failed(env, napi_set_element(env, list, (uint32_t)i, item)))
      return verdict;
  }
  if (failed(env, napi_call_function(env, list, s->verify, 1, &list, &answer))) return verdict;
  return failed(env, napi_get_value_int32(env, answer, &verdict)) ? X509_V_ERR_CERT_REJECTED : verdict;
}

static int verify_chain(X509_STORE_CTX *store, void *unused) {
  const SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
  int32_t verdict = ask_verify(BIO_get_data(SSL_get_rbio(ssl)), X509_STORE_CTX_get0_untrusted(store));
  (void)unused;
  /* A signature that node:crypto refused in the callback leaves errors, which would fail the handshake later. */
  ERR_clear_error();
  X509_STORE_CTX_set_error(store, verdict);
  return verdict == 0;
}

/* Never freed. Two threads that start at once may each make one, which is harmless. */
static BIO_METHOD *_Atomic bio_method;

static void make_bio_method(void) {
  BIO_METHOD *m = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "putnext");
  if (m != NULL && BIO_meth_set_read(m, bio_read) && BIO_meth_set_write(m, bio_write) &&
      BIO_meth_set_ctrl(m, bio_control))
    bio_method = m;
  else ERR_clear_error();
}

/* ---- arguments and results */

static void refuse(struct args *a, const char *text) {
  if (!a->failed) napi_throw_type_error(a->env, "ERR_SHIM_CALL", text);
  a->failed = true;
}

static void *arg_external(struct args *a, uint32_t kind) {
  void *data = NULL;
  napi_value v = arg_value(a);
  if (!a->failed) a->failed = failed(a->env, napi_get_value_external(a->env, v, &data));
  if (!a->failed && (data == NULL || *(uint32_t *)data != kind)) refuse(a, "shim: wrong kind of TLS handle");
  return a->failed ? NULL : data;
}

static struct session *arg_session(struct args *a) {
  struct session *s = arg_external(a, SESSION);
  if (s != NULL && (s->ssl == NULL || s->env != NULL)) refuse(a, "shim: the TLS session is freed or busy");
  return s;
}

/* Three arguments: bytes, start, end. */
static struct region arg_range(struct args *a) {
  struct region r = arg_bytes(a);
  int32_t start = arg_int(a), end = arg_int(a);
  if (start < 0 || end < start || (size_t)end > r.length) refuse(a, "shim: range outside of the bytes");
  return a->failed || start == end ? (struct region){NULL, 0} : (struct region){r.base + start, (size_t)(end - start)};
}

static int32_t *arg_status(struct args *a) {
  size_t words = 0;
  int32_t *status = arg_array(a, napi_int32_array, &words, NULL);
  if (words < STATUS_WORDS) refuse(a, "shim: the status array is too short");
  return status;
}

static const char *reason_of(unsigned long error) {
  const char *text = ERR_reason_error_string(error);
  return text != NULL ? text : "unknown error";
}

/* OpenSSL's error queue belongs to the thread, so Node shares it: find it empty and leave it empty. */
static void clear_errors(void) {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

/* For an SSL call that returned `result` <= 0: -EAGAIN (needs input), -EPIPE (close_notify) or -EPROTO. */
static int32_t outcome(struct session *s, int result) {
  int kind = SSL_get_error(s->ssl, result);
  if (kind == SSL_ERROR_WANT_READ) return -EAGAIN;
  if (kind == SSL_ERROR_ZERO_RETURN) return -EPIPE;
  if (s->error == 0) s->error = ERR_peek_error();
  ERR_clear_error();
  return -EPROTO;
}

static napi_value finish(struct args *a, struct session *s, int32_t *status, size_t consumed, int32_t result) {
  status[STATUS_CONSUMED] = (int32_t)consumed;
  status[STATUS_KEPT] = (int32_t)s->kept_bytes;
  s->in = s->out = (struct region){NULL, 0};
  return result_int(a, result);
}

static napi_value result_external(struct args *a, void *data, napi_finalize finalize) {
  napi_value result = NULL;
  if (!failed(a->env, napi_create_external(a->env, data, finalize, NULL, &result))) return result;
  finalize(a->env, data, NULL);
  return NULL;
}

/* ---- contexts */

static void free_context(napi_env env, void *data, void *hint) {
  (void)env, (void)hint;
  SSL_CTX_free(((struct context *)data)->ssl);
  free(data);
}

static bool use_key(SSL_CTX *ssl, struct region key_text, struct region chain_text) {
  /* Settings in openssl.cnf that this OpenSSL does not know leave errors, which would pass for the key's fault. */
  clear_errors();
  BIO *keys = BIO_new_mem_buf(key_text.base, (int)key_text.length);
  BIO *chain = BIO_new_mem_buf(chain_text.base, (int)chain_text.length);
  /* The empty passphrase keeps OpenSSL from asking the terminal for one. */
  void *key = keys == NULL ? NULL : PEM_read_bio_PrivateKey(keys, NULL, NULL, "");
  X509 *next = key == NULL || chain == NULL ? NULL : PEM_read_bio_X509(chain, NULL, NULL, "");
  bool ok = next != NULL && SSL_CTX_use_certificate(ssl, next) == 1 && SSL_CTX_use_PrivateKey(ssl, key) == 1 &&
            SSL_CTX_check_private_key(ssl) == 1;
  X509_free(next);
  if (ok) clear_errors();
  while (ok && (next = PEM_read_bio_X509(chain, NULL, NULL, "")) != NULL) {
    ok = SSL_CTX_ctrl(ssl, SSL_CTRL_CHAIN_CERT, 1, next) == 1;
    X509_free(next);
  }
  /* Only the error queue distinguishes the end of the chain from a damaged certificate. */
  ok = ok && ERR_peek_error() == ERR_PEM_NO_START_LINE;
  EVP_PKEY_free(key);
  BIO_free(keys);
  BIO_free(chain);
  return ok;
}

/*
 * tlsContext(keyPem, chainPem, suites13, ciphers12, options) -> a handle, or OpenSSL's reason as a string.
 * An empty key means no certificate. Sessions are never resumed: each handshake must show a chain.
 */
static napi_value call_context(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  char suites[TEXT_BYTES], ciphers[TEXT_BYTES];
  struct region key = arg_bytes(&a), chain = arg_bytes(&a);
  int32_t wrong = arg_string(&a, suites, sizeof suites);
  wrong |= arg_string(&a, ciphers, sizeof ciphers);
  uint32_t options = (uint32_t)arg_int(&a);
  if (wrong != 0) refuse(&a, "shim: the list of ciphers is too long");
  if (a.failed) return NULL;
  clear_errors();
  struct context *c = malloc(sizeof *c);
  SSL_CTX *ssl = SSL_CTX_new(TLS_method());
  bool ok = c != NULL && ssl != NULL && SSL_CTX_ctrl(ssl, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_2_VERSION, NULL) == 1 &&
            SSL_CTX_set_ciphersuites(ssl, suites) == 1 && SSL_CTX_set_cipher_list(ssl, ciphers) == 1 &&
            SSL_CTX_set_num_tickets(ssl, 0) == 1 && (key.length == 0 || use_key(ssl, key, chain));
  unsigned long error = ERR_peek_error();
  ERR_clear_error();
  if (!ok) {
    SSL_CTX_free(ssl);
    free(c);
    return result_string(&a, reason_of(error));
  }
  /* Otherwise OpenSSL compresses a client's certificates anew for each handshake, with Brotli at its slowest. */
  SSL_CTX_set_options(ssl, options | SSL_OP_NO_TX_CERTIFICATE_COMPRESSION | SSL_OP_NO_RX_CERTIFICATE_COMPRESSION);
  SSL_CTX_ctrl(ssl, SSL_CTRL_SET_SESS_CACHE_MODE, 0, NULL);
  SSL_CTX_ctrl(ssl, SSL_CTRL_MODE, SSL_MODE_NO_AUTO_CHAIN | SSL_MODE_RELEASE_BUFFERS, NULL);
  SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER, NULL);
  SSL_CTX_set_cert_verify_callback(ssl, verify_chain, NULL);
  SSL_CTX_set_alpn_select_cb(ssl, select_protocol, NULL);
  *c = (struct context){CONTEXT, ssl};
  return result_external(&a, c, free_context);
}

/* ---- sessions */

static void end_session(struct session *s) {
  SSL_free(s->ssl);
  free(s->kept);
  s->ssl = NULL;
  s->kept = NULL;
}

static void free_session(napi_env env, void *data, void *hint) {
  (void)env, (void)hint;
  end_session(data);
  free(data);
}

/* tlsOpen(context, isServer, needsCertificate, protocols in ALPN's wire format, serverName) -> a handle or -errno */
static napi_value call_open(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  char name[256];
  struct context *c = arg_external(&a, CONTEXT);
  int32_t is_server = arg_int(&a), needs_certificate = arg_int(&a);
  struct region protocols = arg_bytes(&a);
  int32_t wrong = arg_string(&a, name, sizeof name);
  if (a.failed || wrong != 0) return result_int(&a, wrong);
  struct session *s = calloc(1, sizeof *s + protocols.length);
  if (s == NULL) return result_int(&a, -ENOMEM);
  s->kind = SESSION;
  s->protocols_bytes = (unsigned)protocols.length;
  if (protocols.length > 0) memcpy(s->protocols, protocols.base, protocols.length);
  s->ssl = SSL_new(c->ssl);
  BIO *bio = s->ssl == NULL ? NULL : BIO_new(bio_method);
  bool ok = bio != NULL;
  if (ok) {
    BIO_set_data(bio, s);
    BIO_set_init(bio, 1);
    SSL_set_bio(s->ssl, bio, bio);
    (is_server ? SSL_set_accept_state : SSL_set_connect_state)(s->ssl);
    if (needs_certificate) SSL_set_verify(s->ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
  }
  if (ok && !is_server && protocols.length > 0) ok = SSL_set_alpn_protos(s->ssl, s->protocols, s->protocols_bytes) == 0;
  if (ok && name[0] != '\0') ok = SSL_ctrl(s->ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, 0, name) == 1;
  clear_errors();
  if (ok) return result_external(&a, s, free_session);
  free_session(env, s, NULL);
  return result_int(&a, bio == NULL ? -ENOMEM : -EINVAL);
}

/* tlsHandshake(session, input, start, end, verify, status) -> 0 when it is complete, or as `outcome` */
static napi_value call_handshake(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  struct session *s = arg_session(&a);
  struct region in = arg_range(&a);
  napi_value verify = arg_value(&a);
  int32_t *status = arg_status(&a);
  if (a.failed) return NULL;
  clear_errors();
  s->in = in;
  s->env = env;
  s->verify = verify;
  int result = SSL_do_handshake(s->ssl);
  s->env = NULL;
  if (result == 1) clear_errors();
  return finish(&a, s, status, in.length - s->in.length, result == 1 ? 0 : outcome(s, result));
}

/*
 * tlsDecrypt(session, input, start, end, output, start, end, status) -> bytes of plain text, or as `outcome`.
 * An end or a failure that follows plain text is reported by the next call.
 */
static napi_value call_decrypt(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  struct session *s = arg_session(&a);
  struct region in = arg_range(&a), plain = arg_range(&a);
  int32_t *status = arg_status(&a);
  if (a.failed) return NULL;
  clear_errors();
  s->in = in;
  int32_t done = 0, last = s->error != 0 ? -EPROTO : 0;
  while (last == 0 && plain.length > 0 && (done == 0 || s->in.length > 0 || SSL_pending(s->ssl) > 0)) {
    int bytes = SSL_read(s->ssl, plain.base, (int)plain.length);
    if (bytes <= 0) last = outcome(s, bytes);
    else {
      done += bytes;
      advance(&plain, (size_t)bytes);
    }
  }
  status[STATUS_MORE] = done > 0 && (plain.length == 0 || (last != 0 && last != -EAGAIN));
  return finish(&a, s, status, in.length - s->in.length, done > 0 ? done : last);
}

/* tlsEncrypt(session, input, start, end, output, start, end, status) -> bytes of output, or as `outcome` */
static napi_value call_encrypt(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  struct session *s = arg_session(&a);
  struct region plain = arg_range(&a), out = arg_range(&a);
  int32_t *status = arg_status(&a);
  if (a.failed) return NULL;
  clear_errors();
  s->out = out;
  int result = SSL_write(s->ssl, plain.base, (int)plain.length);
  return finish(&a, s, status, plain.length, result > 0 ? (int32_t)(out.length - s->out.length) : outcome(s, result));
}

/* tlsShutdown(session): adds close_notify to the kept output. */
static napi_value call_shutdown(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  struct session *s = arg_session(&a);
  if (a.failed) return NULL;
  int result = SSL_shutdown(s->ssl);
  clear_errors();
  return result_int(&a, result < 0 ? -EPROTO : 0);
}

/* tlsKeyUpdate(session): the next record gets a new key. -EINVAL for TLS 1.2. */
static napi_value call_key_update(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  struct session *s = arg_session(&a);
  if (a.failed) return NULL;
  int result = SSL_key_update(s->ssl, 0);
  clear_errors();
  return result_int(&a, result == 1 ? 0 : -EINVAL);
}

/* tlsOutput(session) -> the kept output, as a Buffer */
static napi_value call_output(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  struct session *s = arg_session(&a);
  napi_value result = NULL;
  if (a.failed) return NULL;
  if (failed(env, napi_create_buffer_copy(env, s->kept_bytes, s->kept != NULL ? s->kept : s->protocols, NULL, &result)))
    return NULL;
  free(s->kept);
  s->kept = NULL;
  s->kept_bytes = 0;
  return result;
}

/* tlsFacts(session) -> four lines: version, cipher, the reason of the failure, application protocol */
static napi_value call_facts(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  struct session *s = arg_session(&a);
  char text[TEXT_BYTES];
  const uint8_t *protocol = NULL;
  unsigned bytes = 0;
  if (a.failed) return NULL;
  SSL_get0_alpn_selected(s->ssl, &protocol, &bytes);
  snprintf(text, sizeof text, "%s\n%s\n%s\n%.*s", SSL_get_version(s->ssl),
           SSL_CIPHER_standard_name(SSL_get_current_cipher(s->ssl)), reason_of(s->error), (int)bytes,
           bytes > 0 ? (const char *)protocol : "");
  return result_string(&a, text);
}

/* tlsFree(session): frees OpenSSL's memory now; the garbage collector does not know how large it is. */
static napi_value call_free(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
  struct session *s = arg_session(&a);
  if (!a.failed) end_session(s);
  return result_int(&a, 0);
}

/* tlsStart() -> 0, or -ENOSYS if this Node does not export OpenSSL 3. No other call may be made then. */
static napi_value call_start(napi_env env, napi_callback_info info) {
  struct args a = args_begin(env, info);
#define IS_MISSING(result, name, parameters) name == NULL ||
  if (OPENSSL_TLS_CALLS(IS_MISSING) OPENSSL_version_major() != 3) return result_int(&a, -ENOSYS);
  if (bio_method == NULL) make_bio_method();
  return result_int(&a, bio_method != NULL ? 0 : -ENOMEM);
}

static const struct method methods[] = {
    {"tlsStart", call_start},         {"tlsContext", call_context},      {"tlsOpen", call_open},
    {"tlsHandshake", call_handshake}, {"tlsDecrypt", call_decrypt},      {"tlsEncrypt", call_encrypt},
    {"tlsShutdown", call_shutdown},   {"tlsKeyUpdate", call_key_update}, {"tlsOutput", call_output},
    {"tlsFacts", call_facts},         {"tlsFree", call_free},
};

bool define_tls(napi_env env, napi_value exports, struct shim *shim) {
  return define_methods(env, exports, shim, methods, METHOD_COUNT(methods));
}
