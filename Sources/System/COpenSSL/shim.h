// Imports OpenSSL's headers, and wraps its macros in functions that Swift can call.
#pragma once
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

// Connections (SSL).
static inline void shim_set_server_name(SSL *ssl, const char *name) { SSL_set_tlsext_host_name(ssl, name); }
static inline void shim_set_owner(SSL *ssl, void *owner) { SSL_set_app_data(ssl, owner); }
static inline void *shim_owner(const SSL *ssl) { return SSL_get_app_data(ssl); }
static inline SSL *shim_connection(X509_STORE_CTX *check) {
  return X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx());
}

static inline long shim_renegotiations(SSL *ssl) { return SSL_total_renegotiations(ssl); }

// Contexts (SSL_CTX).
static inline void shim_set_mode(SSL_CTX *context, long mode) { SSL_CTX_set_mode(context, mode); }
// TLS compression can leak secrets (the CRIME attack).
static inline void shim_refuse_compression(SSL_CTX *context) { SSL_CTX_set_options(context, SSL_OP_NO_COMPRESSION); }
// Renegotiation would let a client exhaust a server's CPU with repeated handshakes.
static inline void shim_refuse_renegotiation(SSL_CTX *context) {
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION);
}
static inline void shim_allow_old_servers(SSL_CTX *context) {
  SSL_CTX_set_options(context, SSL_OP_LEGACY_SERVER_CONNECT);
}
static inline void shim_set_least_version(SSL_CTX *context, int version) {
  SSL_CTX_set_min_proto_version(context, version);
}
static inline void shim_set_session_cache(SSL_CTX *context, long mode) {
  SSL_CTX_set_session_cache_mode(context, mode);
}
static inline int shim_add_chain_certificate(SSL_CTX *context, X509 *certificate) {
  return (int)SSL_CTX_add1_chain_cert(context, certificate);
}

// Lists of certificates and of names.
static inline int shim_count_certificates(const STACK_OF(X509) *list) { return sk_X509_num(list); }
static inline X509 *shim_certificate(const STACK_OF(X509) *list, int index) { return sk_X509_value(list, index); }
static inline int shim_count_names(const GENERAL_NAMES *names) { return sk_GENERAL_NAME_num(names); }
static inline GENERAL_NAME *shim_name(const GENERAL_NAMES *names, int index) {
  return sk_GENERAL_NAME_value(names, index);
}
static inline void *shim_string_of(const GENERAL_NAME *name) { return name->d.ia5; }
static inline void shim_free_names(GENERAL_NAMES *names) { GENERAL_NAMES_free(names); }

// A password callback that always fails. OpenSSL's default callback would block on a terminal prompt.
static inline int shim_no_password(char *buffer, int size, int is_writing, void *context) { return -1; }
static inline X509 *shim_read_certificate(BIO *source) {
  return PEM_read_bio_X509(source, NULL, shim_no_password, NULL);
}
static inline EVP_PKEY *shim_read_key(BIO *source) {
  return PEM_read_bio_PrivateKey(source, NULL, shim_no_password, NULL);
}

// A BIO's flags.
static inline void shim_retry_read(BIO *bio) { BIO_set_retry_read(bio); }
static inline void shim_clear_retry(BIO *bio) { BIO_clear_retry_flags(bio); }

// Key and certificate generation.
static inline EVP_PKEY *shim_make_key(void) { return EVP_EC_gen("P-256"); }
static inline char *shim_text_of(BIO *memory, long *count) {
  char *bytes = NULL;
  *count = BIO_get_mem_data(memory, &bytes);
  return bytes;
}
