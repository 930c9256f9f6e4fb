#!/bin/sh /etc/rc.common
# The agent as a service of OpenWrt. `logread -e edgelog-agent` shows its log.
USE_PROCD=1
START=95
STOP=10

start_service() {
  # procd would run it as root instead.
  grep -q '^edgelog-agent:' /etc/passwd || { echo "The user edgelog-agent is missing; run /opt/edgelog-agent/install." >&2; return 1; }
  procd_open_instance
  procd_set_param command /opt/edgelog-agent/bin/edgelog-agent-service
  procd_set_param user edgelog-agent
  # It starts again 5 seconds after each end. The 0 means that procd never gives up.
  procd_set_param respawn 3600 5 0
  # The agent takes up to 5 seconds to store what it has accepted.
  procd_set_param term_timeout 15
  procd_set_param limits nofile="65536 65536"
  procd_set_param stdout 1
  procd_set_param stderr 1
  procd_close_instance
}
