#ifndef QUARTET_CTLS_SHIM_H
#define QUARTET_CTLS_SHIM_H
/* Import Glibc first, so that Swift assigns the C library's types to Glibc rather than to this module. */
#pragma clang module import SwiftGlibc
/* If this header is not found: apt-get install libssl-dev (cluster/up does it for you). */
#define OPENSSL_SUPPRESS_DEPRECATED 1
#include <openssl/err.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <openssl/cms.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
/* Swift cannot import these options, because a function-like macro defines them. */
static const uint64_t QUARTET_SSL_OP_NO_TICKET = SSL_OP_NO_TICKET;
static const uint64_t QUARTET_SSL_OP_NO_RENEGOTIATION = SSL_OP_NO_RENEGOTIATION;
#endif
