#include "common/net/certificate_name.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <array>
#include <memory>

namespace edgelog::io {

std::string certificate_name(const std::string& path) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_file(path.c_str(), "r"), BIO_free);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      file ? PEM_read_bio_X509(file.get(), nullptr, nullptr, nullptr) : nullptr, X509_free);
  std::array<char, 256> name{};
  if (certificate)
    X509_NAME_get_text_by_NID(X509_get_subject_name(certificate.get()), NID_commonName, name.data(),
                              static_cast<int>(name.size()));
  ERR_clear_error();
  return name.data();
}

}  // namespace edgelog::io
