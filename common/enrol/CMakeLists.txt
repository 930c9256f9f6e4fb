edgelog_library(common/enrol DEPENDS common_config common_http OpenSSL::SSL)
