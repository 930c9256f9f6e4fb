#!/bin/sh
# Installs the agent of this archive. It needs only what OpenWrt's BusyBox has.
set -eu
umask 022
PATH=$PATH:/usr/sbin:/sbin
source=$(dirname "$(readlink -f "$0")")
. "$source/share/storage.sh"
home=/opt/edgelog-agent user=edgelog-agent
unit=/usr/local/lib/systemd/system/edgelog-agent.service init=/etc/init.d/edgelog-agent

usage() {
  cat <<T
install: installs the edgelog agent into $home, as a service of systemd or procd with a user of its own.
Run that of a newer archive to upgrade. Settings and data stay, and a running service is restarted.

Usage: install [--data DIR | --remove]

Examples:
  sudo edgelog-agent/install
  edgelog-agent/install --data /mnt/sda1/edgelog

Flags:
  --data DIR  where events wait; default: /var/lib/edgelog-agent, or /srv/edgelog-agent if /var is in memory
  --remove    remove the program and its service, but neither settings nor data

Exit codes: 0 done, 1 failed, 2 refused.
T
}

fail() { echo "install: $1" >&2; exit "${2:-1}"; }
refuse() { fail "$1. Nothing has changed." 2; }

# ---- the service manager ------------------------------------------------------------------------------------------
if [ -d /run/systemd/system ]; then
  manager=systemd link=/usr/local/bin/edgelog-agent log="journalctl -u edgelog-agent"
elif [ -x /sbin/procd ]; then
  manager=procd link=/usr/bin/edgelog-agent log="logread -e edgelog-agent"
else
  manager=none link=/usr/bin/edgelog-agent
fi

control() {  # control start|stop|disable
  case "$manager" in
    systemd) [ ! -e "$unit" ] || systemctl --quiet "$1" edgelog-agent ;;
    procd) [ ! -e "$init" ] || "$init" "$1" ;;
  esac
}

is_running() {
  case "$manager" in
    systemd) systemctl --quiet is-active edgelog-agent ;;
    procd) [ -e "$init" ] && "$init" running ;;
    *) false ;;
  esac
}

# An enabled service that is down has failed, and the new version may be the remedy.
should_run() {
  is_running || case "$manager" in
    systemd) systemctl --quiet is-enabled edgelog-agent 2>/dev/null ;;
    procd) [ -e "$init" ] && "$init" enabled ;;
    *) false ;;
  esac
}

# procd returns before the process has ended.
stop_service() {
  control stop 2>/dev/null || true
  for _ in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20; do
    is_running || return 0
    sleep 1
  done
  fail "the service edgelog-agent does not stop: see \`$log\`"
}

write_service() {
  case "$manager" in
    systemd)
      mkdir -p "${unit%/*}"
      case "$data" in /home/* | /root/*) homes=read-only ;; *) homes=yes ;; esac
      sed -e "s|@DATA@|$data|g" -e "s|^ProtectHome=.*|ProtectHome=$homes|" "$home/share/edgelog-agent.service" >"$unit"
      systemctl daemon-reload
      ;;
    procd) cp "$home/share/edgelog-agent.init" "$init" ;;
  esac
}

# ---- the steps ----------------------------------------------------------------------------------------------------
choose_data() {
  if [ -e "$config" ]; then
    [ -z "$data" ] || [ "$data" = "$(configured_data)" ] ||
      refuse "$config names another data folder. To move it, stop the service, move the folder, set data there, and run this again"
    data=$(configured_data)
    [ -n "$data" ] || refuse "expected a line data = \"/FOLDER\" at the top of $config"
  elif [ -z "$data" ]; then
    data=/var/lib/edgelog-agent
    ! is_in_memory "$data" || data=/srv/edgelog-agent
  fi
  case "$data" in
    [!/]* | *[!A-Za-z0-9/._-]*) refuse "the data folder is \"$data\": expected a full path of letters, digits and / . _ -" ;;
  esac
  ! is_in_memory "$data" || refuse "$data is in memory, so a reboot would lose events. Name a folder on a disk with --data DIR"
  # The folder is given to the agent's user, so it must not be one that others use, such as the top of a disk.
  [ -z "$(ls -A "$data/" 2>/dev/null)" ] || [ -e "$data/agent.db" ] || [ -d "$data/enrolment" ] ||
    [ "$(ls -dn "$data/" | awk '{ print $3 }')" = "$(id -u "$user" 2>/dev/null)" ] ||
    refuse "$data has other files. Name a folder for the agent alone, such as $data/edgelog"
}

check_machine() {
  [ ! -e /usr/bin/edgelog-agent ] || [ -L /usr/bin/edgelog-agent ] ||
    refuse "a package has installed /usr/bin/edgelog-agent. Upgrade that package, or remove it first"
  ! is_in_memory "$home" || refuse "$home is in memory, so the agent would be gone after a reboot. Make /opt writable on a disk"
}

# The copy is tried before it replaces anything.
copy_program() {
  rm -rf "$home.new"
  trap 'rm -rf "$home.new"' EXIT
  mkdir -p "${home%/*}"
  cp -R "$source" "$home.new" ||
    refuse "${home%/*} needs $(du -sk "$source" | awk '{ print int($1 / 1024) + 1 }') MiB of free, writable space"
  chmod -R u=rwX,go=rX "$home.new"
  version=$("$home.new/bin/edgelog-agent" --version) ||
    refuse "this archive is for $(sed -n 's/^processor=//p' "$source/release"), and does not run on this machine ($(uname -m))"
}

add_user() {
  ! id "$user" >/dev/null 2>&1 || return 0
  if command -v useradd >/dev/null; then
    useradd --system --user-group --no-create-home --home-dir "$data" --shell /bin/false "$user"
    return
  fi
  # OpenWrt has no command for it. The number is the highest that is free among those of system users.
  number=$(awk -F: '{ used[$3] = 1 } END { for (n = 999; n in used; n--) {} print n }' /etc/passwd /etc/group)
  grep -q "^$user:" /etc/group || append /etc/group "$user:x:$number:"
  [ ! -e /etc/shadow ] || grep -q "^$user:" /etc/shadow || append /etc/shadow "$user:!:0:0:99999:7:::"
  append /etc/passwd "$user:x:$number:$(sed -n "s/^$user:[^:]*:\([0-9]*\):.*/\1/p" /etc/group):edgelog agent:$data:/bin/false"
}

append() {  # append FILE LINE; the file's last line may lack its end
  [ -z "$(tail -c 1 "$1")" ] || echo >>"$1"
  echo "$2" >>"$1"
}

make_data() {
  mkdir -p "$data"
  chown "$user:$user" "$data/" && chmod 700 "$data" ||
    fail "$data cannot be given to the user $user. It needs a file system with owners, such as ext4, unlike FAT"
}

# The file may get passwords, for a proxy or an input.
write_config() {
  if [ ! -e "$config" ]; then
    mkdir -p "${config%/*}"
    sed "s|^data = .*|data = \"$data\"|" "$home.new/share/agent.toml" >"$config.new"
    mv "$config.new" "$config"
  fi
  chown "0:$user" "$config"
  chmod 640 "$config"
}

replace_program() {
  sync
  rm -rf "$home.old"
  [ ! -e "$home" ] || mv "$home" "$home.old"
  mv "$home.new" "$home"
  rm -rf "$home.old"
  mkdir -p "${link%/*}"
  ln -sf "$home/bin/edgelog-agent" "$link"
}

install_agent() {
  check_machine
  choose_data
  copy_program
  add_user
  make_data
  write_config
  restart=false
  if should_run; then restart=true; stop_service; fi
  # Only now: a running agent could swap a folder for a link, which BusyBox's chown would enter. A file that stays
  # root's is named by chown, and is no reason to leave the service stopped.
  chown -hR "$user:$user" "$data/" || true
  replace_program
  write_service
  sync
  echo "Installed $version into $home. Its settings are in $config, and its events wait in $data."
  if $restart; then
    { control start && sleep 3 && is_running; } || fail "the service does not start: see \`$log\`"
    echo "Restarted the service edgelog-agent."
  elif [ ! -d "$data/enrolment" ]; then
    echo "Next, run as root, with the code from \`edgelog agent invite NAME\` on a server: $link enrol CODE --listen"
  fi
  [ "$manager" != none ] || echo "Neither systemd nor procd runs here, so nothing starts or restarts the agent." \
    "Have this machine's init keep $home/bin/edgelog-agent-service running, as the user $user."
}

remove_agent() {
  [ -d "$home" ] || refuse "there is no $home"
  # A package that was installed later has moved the link and the unit away, and its service goes on.
  if [ -L "$link" ]; then
    stop_service
    control disable
    rm -f "$link" "$unit" "$init"
    [ "$manager" != systemd ] || systemctl daemon-reload
  fi
  rm -rf "$home"
  echo "Removed $home. Kept $config and the data folder that it names: delete them if you no longer need them."
}

data="" action=install_agent
case "$#:${1:-}" in
  0:) ;;
  2:--data) data=${2%/}; [ -n "$data" ] || refuse "--data: expected a folder for the agent alone" ;;
  1:--remove) action=remove_agent ;;
  1:--help | 1:-h) usage; exit ;;
  *) usage >&2; exit 2 ;;
esac
[ "$(id -u)" = 0 ] || refuse "this needs root: use sudo"
cd /
$action
