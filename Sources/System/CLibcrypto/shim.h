// The part of OpenSSL that verifies a signature.
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/x509.h>
