/*
 * The part of OpenSSL 3 that tls.c uses. Node contains OpenSSL and exports it, so the shim needs neither its headers
 * nor its library. The symbols are weak: where Node lacks them, the shim still loads, and they are NULL.
 */
#ifndef PUTNEXT_OPENSSL_TLS_H
#define PUTNEXT_OPENSSL_TLS_H

#include <stddef.h>
#include <stdint.h>

typedef struct ssl_st SSL;
typedef struct ssl_ctx_st SSL_CTX;
typedef struct bio_st BIO;
typedef struct bio_method_st BIO_METHOD;
typedef struct x509_st X509;
typedef struct x509_store_ctx_st X509_STORE_CTX;
typedef int alpn_callback(SSL *, const uint8_t **, uint8_t *, const uint8_t *, unsigned, void *);

#define OPENSSL_TLS_CALLS(X)                                                                                           \
  X(unsigned, OPENSSL_version_major, (void))                                                                           \
  X(int, OPENSSL_sk_num, (const void *))                                                                               \
  X(void *, OPENSSL_sk_value, (const void *, int))                                                                     \
  X(unsigned long, ERR_peek_error, (void))                                                                             \
  X(void, ERR_clear_error, (void))                                                                                     \
  X(const char *, ERR_reason_error_string, (unsigned long))                                                            \
  X(BIO_METHOD *, BIO_meth_new, (int, const char *))                                                                   \
  X(int, BIO_meth_set_read, (BIO_METHOD *, int (*)(BIO *, char *, int)))                                               \
  X(int, BIO_meth_set_write, (BIO_METHOD *, int (*)(BIO *, const char *, int)))                                        \
  X(int, BIO_meth_set_ctrl, (BIO_METHOD *, long (*)(BIO *, int, long, void *)))                                        \
  X(BIO *, BIO_new, (const BIO_METHOD *))                                                                              \
  X(BIO *, BIO_new_mem_buf, (const void *, int))                                                                       \
  X(int, BIO_free, (BIO *))                                                                                            \
  X(void, BIO_set_data, (BIO *, void *))                                                                               \
  X(void *, BIO_get_data, (BIO *))                                                                                     \
  X(void, BIO_set_init, (BIO *, int))                                                                                  \
  X(void, BIO_set_flags, (BIO *, int))                                                                                 \
  X(void, BIO_clear_flags, (BIO *, int))                                                                               \
  X(X509 *, PEM_read_bio_X509, (BIO *, X509 **, void *, void *))                                                       \
  X(void *, PEM_read_bio_PrivateKey, (BIO *, void **, void *, void *))                                                 \
  X(void, EVP_PKEY_free, (void *))                                                                                     \
  X(void, X509_free, (X509 *))                                                                                         \
  X(int, i2d_X509, (const X509 *, uint8_t **))                                                                         \
  X(void *, X509_STORE_CTX_get0_untrusted, (const X509_STORE_CTX *))                                                   \
  X(void *, X509_STORE_CTX_get_ex_data, (const X509_STORE_CTX *, int))                                                 \
  X(void, X509_STORE_CTX_set_error, (X509_STORE_CTX *, int))                                                           \
  X(int, SSL_get_ex_data_X509_STORE_CTX_idx, (void))                                                                   \
  X(const void *, TLS_method, (void))                                                                                  \
  X(SSL_CTX *, SSL_CTX_new, (const void *))                                                                            \
  X(void, SSL_CTX_free, (SSL_CTX *))                                                                                   \
  X(long, SSL_CTX_ctrl, (SSL_CTX *, int, long, void *))                                                                \
  X(uint64_t, SSL_CTX_set_options, (SSL_CTX *, uint64_t))                                                              \
  X(int, SSL_CTX_set_num_tickets, (SSL_CTX *, size_t))                                                                 \
  X(int, SSL_CTX_set_cipher_list, (SSL_CTX *, const char *))                                                           \
  X(int, SSL_CTX_set_ciphersuites, (SSL_CTX *, const char *))                                                          \
  X(int, SSL_CTX_use_certificate, (SSL_CTX *, X509 *))                                                                 \
  X(int, SSL_CTX_use_PrivateKey, (SSL_CTX *, void *))                                                                  \
  X(int, SSL_CTX_check_private_key, (const SSL_CTX *))                                                                 \
  X(void, SSL_CTX_set_verify, (SSL_CTX *, int, void *))                                                                \
  X(void, SSL_CTX_set_cert_verify_callback, (SSL_CTX *, int (*)(X509_STORE_CTX *, void *), void *))                    \
  X(void, SSL_CTX_set_alpn_select_cb, (SSL_CTX *, alpn_callback *, void *))                                            \
  X(SSL *, SSL_new, (SSL_CTX *))                                                                                       \
  X(void, SSL_free, (SSL *))                                                                                           \
  X(long, SSL_ctrl, (SSL *, int, long, void *))                                                                        \
  X(void, SSL_set_bio, (SSL *, BIO *, BIO *))                                                                          \
  X(BIO *, SSL_get_rbio, (const SSL *))                                                                                \
  X(void, SSL_set_verify, (SSL *, int, void *))                                                                        \
  X(void, SSL_set_accept_state, (SSL *))                                                                               \
  X(void, SSL_set_connect_state, (SSL *))                                                                              \
  X(int, SSL_set_alpn_protos, (SSL *, const uint8_t *, unsigned))                                                      \
  X(int, SSL_select_next_proto, (uint8_t **, uint8_t *, const uint8_t *, unsigned, const uint8_t *, unsigned))         \
  X(void, SSL_get0_alpn_selected, (const SSL *, const uint8_t **, unsigned *))                                         \
  X(int, SSL_do_handshake, (SSL *))                                                                                    \
  X(int, SSL_read, (SSL *, void *, int))                                                                               \
  X(int, SSL_pending, (const SSL *))                                                                                   \
  X(int, SSL_write, (SSL *, const void *, int))                                                                        \
  X(int, SSL_key_update, (SSL *, int))                                                                                 \
  X(int, SSL_shutdown, (SSL *))                                                                                        \
  X(int, SSL_get_error, (const SSL *, int))                                                                            \
  X(const char *, SSL_get_version, (const SSL *))                                                                      \
  X(const void *, SSL_get_current_cipher, (const SSL *))                                                               \
  X(const char *, SSL_CIPHER_standard_name, (const void *))

#define DECLARE_WEAK(result, name, parameters) extern result name parameters __attribute__((weak));
OPENSSL_TLS_CALLS(DECLARE_WEAK)

enum {
  BIO_TYPE_SOURCE_SINK = 0x400,
  BIO_CTRL_FLUSH = 11,
  BIO_RETRY_READ = 0x01 | 0x08,
  SSL_CTRL_MODE = 33,
  SSL_CTRL_SET_SESS_CACHE_MODE = 44,
  SSL_CTRL_SET_TLSEXT_HOSTNAME = 55,
  SSL_CTRL_CHAIN_CERT = 89,
  SSL_CTRL_SET_MIN_PROTO_VERSION = 123,
  SSL_MODE_NO_AUTO_CHAIN = 0x08,
  SSL_MODE_RELEASE_BUFFERS = 0x10,
  SSL_VERIFY_PEER = 1,
  SSL_VERIFY_FAIL_IF_NO_PEER_CERT = 2,
  SSL_ERROR_WANT_READ = 2,
  SSL_ERROR_ZERO_RETURN = 6,
  SSL_TLSEXT_ERR_OK = 0,
  SSL_TLSEXT_ERR_ALERT_FATAL = 2,
  SSL_TLSEXT_ERR_NOACK = 3,
  ERR_PEM_NO_START_LINE = 9 << 23 | 108,
  OPENSSL_NPN_NEGOTIATED = 1,
  X509_V_ERR_CERT_REJECTED = 28,
  TLS1_2_VERSION = 0x0303,
};

/* Since OpenSSL 3.2. Earlier versions ignore these bits. */
#define SSL_OP_NO_TX_CERTIFICATE_COMPRESSION ((uint64_t)1 << 32)
#define SSL_OP_NO_RX_CERTIFICATE_COMPRESSION ((uint64_t)1 << 33)

#endif
