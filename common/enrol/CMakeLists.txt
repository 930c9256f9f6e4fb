edgelog_library(common/enrol DEPENDS common_config common_net OpenSSL::SSL)
