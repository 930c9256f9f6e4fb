edgelog_library(common/enrol DEPENDS common_config common_io common_net OpenSSL::SSL)
