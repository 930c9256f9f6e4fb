#include "common/net/shared_key.h"

#include <openssl/ssl.h>

#include <algorithm>
#include <span>

#include "common/base/assert.h"

namespace edgelog::io {
namespace {

constexpr std::array<unsigned char, 7> identity{'e', 'd', 'g', 'e', 'l', 'o', 'g'};
constexpr std::array<unsigned char, 2> aes_128_gcm_sha256{0x13, 0x01};  // RFC 8446, B.4
constexpr std::size_t read_ahead_bytes = 64 << 10;
constexpr int key_index = 0;  // of a context's data

// The shared key in the shape of an earlier session, as TLS 1.3 has it. The caller owns it.
SSL_SESSION* session_of(SSL* ssl) {
  const auto& shared = *static_cast<const SharedKey*>(SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), key_index));
  SSL_SESSION* const session = SSL_SESSION_new();
  const bool made = session != nullptr &&
                    SSL_SESSION_set1_master_key(session, reinterpret_cast<const unsigned char*>(shared.key().data()),
                                                shared.key().size()) == 1 &&
                    SSL_SESSION_set_cipher(session, SSL_CIPHER_find(ssl, aes_128_gcm_sha256.data())) == 1 &&
                    SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1;
  ASSERT(made);
  return session;
}

int offer(SSL* ssl, const EVP_MD* /*digest*/, const unsigned char** id, std::size_t* id_bytes, SSL_SESSION** session) {
  *id = identity.data();
  *id_bytes = identity.size();
  *session = session_of(ssl);
  return 1;
}

// Without a session the handshake fails, as there is no certificate either.
int find(SSL* ssl, const unsigned char* id, std::size_t id_bytes, SSL_SESSION** session) {
  const std::span given(id, id_bytes);
  *session = std::equal(given.begin(), given.end(), identity.begin(), identity.end()) ? session_of(ssl) : nullptr;
  return 1;
}

}  // namespace

void SharedKey::End::operator()(ssl_ctx_st* context) const { SSL_CTX_free(context); }

SharedKey::SharedKey(const Key& key) : key_(key), context_(SSL_CTX_new(TLS_method())) {
  SSL_CTX* const context = context_.get();
  const bool made = context != nullptr && SSL_CTX_set_ex_data(context, key_index, this) == 1 &&
                    SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
                    SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1 &&
                    SSL_CTX_set_num_tickets(context, 0) == 1;
  ASSERT(made);
  SSL_CTX_set_psk_use_session_callback(context, offer);
  SSL_CTX_set_psk_find_session_callback(context, find);
  SSL_CTX_set_mode(context,
                   SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_default_read_buffer_len(context, read_ahead_bytes);
}

TlsSession SharedKey::begin(int socket, Side side) const {
  TlsSession session(SSL_new(context_.get()));
  ASSERT(session && SSL_set_fd(session.get(), socket) == 1);
  if (side == Side::accepts)
    SSL_set_accept_state(session.get());
  else
    SSL_set_connect_state(session.get());
  return session;
}

}  // namespace edgelog::io
