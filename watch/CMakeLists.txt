edgelog_library(watch/alerts DEPENDS common_refill ops_devices)
edgelog_library(watch DEPENDS ops_adapters erase_log watch_alerts common_worker common_curl)
