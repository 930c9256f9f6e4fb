#!/bin/sh
# Installs the agent of this archive. It needs only what OpenWrt's BusyBox has.
set -eu
umask 022
PATH=$PATH:/usr/sbin:/sbin
source=$(dirname "$(readlink -f "$0")")
home=/opt/edgelog-agent user=edgelog-agent
unit=/usr/local/lib/systemd/system/edgelog-agent.service init=/etc/init.d/edgelog-agent
kept_by_sysupgrade=/lib/upgrade/keep.d/edgelog-agent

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

control() {  # control start|stop|enable|disable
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

is_enabled() {
  case "$manager" in
    systemd) systemctl --quiet is-enabled edgelog-agent 2>/dev/null ;;
    procd) [ -e "$init" ] && "$init" enabled ;;
    *) false ;;
  esac
}

# After --remove, or a router's firmware upgrade, the data of an enrolled site is there without a service.
has_lost_service() { [ "$manager" != none ] && [ ! -e "$unit" ] && [ ! -e "$init" ] && [ -d "$data/enrolment" ]; }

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
      # Before version 239, systemd does not know the group @system-service, and would forbid nearly every call.
      [ "$(systemctl --version | awk 'NR == 1 { print int($2) }')" -ge 239 ] || sed -i '/^SystemCall/d' "$unit"
      systemctl daemon-reload
      ;;
    procd)
      cp "$home/share/edgelog-agent.init" "$init"
      # A firmware upgrade erases all files that no such list names.
      [ ! -d "${kept_by_sysupgrade%/*}" ] ||
        printf '%s\n' "${config%/*}/" "$data/mqtt.users" "$data/enrolment/" "$kept_by_sysupgrade" >"$kept_by_sysupgrade"
      ;;
  esac
}

# ---- the steps ----------------------------------------------------------------------------------------------------
check_archive() {
  found=$(cd "$source" && sha256sum -c SHA256SUMS 2>&1) ||
    refuse "$source is damaged or incomplete ($(echo "$found" | sed -n '/: OK$/!{p;q;}')). Unpack the archive again"
}

# Upgrades and --remove delete the program's folder.
keep_data_out_of_home() {
  case "$(real_path "$data")/" in
    "$(real_path "$home")"/* | "$(real_path "$home")".new/* | "$(real_path "$home")".old/*)
      refuse "the data folder $data would be deleted with the program. Move it out of $home, and set data in $config" ;;
  esac
}

real_path() {  # real_path FOLDER; it need not exist
  if [ -e "$1" ]; then readlink -f "$1"; else echo "$(real_path "$(dirname "$1")" | sed 's|/$||')/${1##*/}"; fi
}

# OpenWrt has no command with which to try it as the agent's user.
check_way_to_data() {
  above=$(existing_part "$(dirname "$(real_path "$data")")")
  while [ "$above" != / ]; do
    case "$(ls -dn "$above")" in
      ?????????[xt]*) above=$(dirname "$above") ;;
      *) refuse "other users cannot enter $above, so the user $user could not reach $data. Name another folder" ;;
    esac
  done
}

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
  case "$(real_path "$data")/" in
    /tmp/* | /var/tmp/*) refuse "$data is among temporary files, which the machine deletes. Name another folder with --data DIR" ;;
  esac
  keep_data_out_of_home
  [ -e "$config" ] || check_way_to_data
  # The folder is given to the agent's user, so it must not be one that others use, such as the top of a disk.
  [ -z "$(ls -A "$data/" 2>/dev/null)" ] || [ -e "$data/agent.db" ] || [ -d "$data/enrolment" ] ||
    [ -e "$data/mqtt.users" ] || [ "$(ls -dn "$data/" | awk '{ print $3 }')" = "$(id -u "$user" 2>/dev/null)" ] ||
    refuse "$data has other files. Name a folder for the agent alone, such as $data/edgelog"
}

check_machine() {
  [ ! -e /usr/bin/edgelog-agent ] || [ -L /usr/bin/edgelog-agent ] ||
    refuse "a package has installed /usr/bin/edgelog-agent. Upgrade that package, or remove it first"
  [ ! -e "$link" ] || [ -L "$link" ] ||
    refuse "$link is installed from source, and its service has another user. Upgrade it from source or with the package"
  ! is_in_memory "$home" || refuse "$home is in memory, so the agent would be gone after a reboot. Make /opt writable on a disk"
}

# The archive may have been unpacked over an older one, so only its own files are taken.
copy_files() {
  { echo - SHA256SUMS; cat "$source/SHA256SUMS"; } | while read -r _ name; do
    target=$home.new/$name
    { [ -d "${target%/*}" ] || mkdir -p "${target%/*}"; } && cp "$source/$name" "$target" || exit 1
  done
}

# The copy is tried before it replaces anything.
copy_program() {
  rm -rf "$home.new"
  trap 'rm -rf "$home.new"' EXIT
  copy_files ||
    refuse "${home%/*} needs $(du -sk "$source" | awk '{ print int($1 / 1024) + 1 }') MiB of free, writable space"
  chmod -R u=rwX,go=rX "$home.new"
  version=$("$home.new/bin/edgelog-agent" --version) || refuse "$(why_it_does_not_run)"
}

why_it_does_not_run() {
  processor=$(sed -n 's/^processor=//p' "$source/release")
  case "$processor:$(uname -m)" in
    armhf:armv7*) need="a floating-point unit, pages of 4 KiB, and ${home%/*} mounted without noexec" ;;
    amd64:x86_64 | arm64:aarch64) need="${home%/*} mounted without noexec" ;;
    *) need="that processor" ;;
  esac
  echo "this archive for $processor does not run on this machine ($(uname -m)). It needs $need"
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

# A consent of 0.6, or one that a firmware upgrade has kept, lacks copies of its keys. Repeating it makes them; the
# command refuses one that does not count.
repeat_consent() {
  [ -e "${config%.toml}.upgrades" ] || return 0
  if grep -q '"on":true' "${config%.toml}.upgrades"; then word=on; else word=off; fi
  "$home/bin/edgelog-agent" upgrades "$word" --no-start >/dev/null 2>&1 || true
}

warn_of_small_disk() {
  free=$(df -Pk "$data/" 2>/dev/null | awk 'NR == 2 { print int($4 / 1024) }')
  [ "${free:-1024}" -ge 1024 ] || grep -q '^[[:space:]]*log_bytes_max' "$config" ||
    echo "Only $free MiB are free there, so the buffer for an outage is small. Prefer a larger disk."
}

install_agent() {
  check_machine
  choose_data
  copy_program
  add_user
  make_data
  write_config
  start=""
  # An enabled service that is down has failed, and the new version may be the remedy.
  if is_running || is_enabled; then start=Restarted; stop_service; elif has_lost_service; then start=Started; fi
  # Only now: a running agent could swap a folder for a link, which BusyBox's chown would enter. A file that stays
  # root's is named by chown, and is no reason to leave the service stopped.
  chown -hR "$user:$user" "$data/" || true
  replace_program
  repeat_consent
  write_service
  sync
  echo "Installed $version into $home. Its settings are in $config, and its events wait in $data."
  warn_of_small_disk
  if [ -n "$start" ]; then
    [ "$start" = Restarted ] || control enable
    { control start && sleep 3 && is_running; } || fail "the service does not start: see \`$log\`"
    echo "$start the service edgelog-agent."
  elif [ ! -d "$data/enrolment" ]; then
    echo "Next, run as root, with the code from \`edgelog agent invite NAME\` on a server: $link enrol CODE --listen"
  elif [ "$manager" != none ]; then
    echo "The service edgelog-agent was stopped and disabled, and stays so."
  fi
  [ "$manager" != none ] || echo "Neither systemd nor procd runs here, so nothing starts or restarts the agent." \
    "Have this machine's init keep $home/bin/edgelog-agent-service running, as the user $user."
}

remove_agent() {
  [ -d "$home" ] || refuse "there is no $home"
  data=$(configured_data 2>/dev/null) || true
  case "$data" in /*) keep_data_out_of_home ;; esac
  # A package that was installed later has moved the link and the unit away, and its service goes on.
  if [ -L "$link" ]; then
    stop_service
    control disable
    rm -f "$link" "$unit" "$init" "$kept_by_sysupgrade"
    [ "$manager" != systemd ] || systemctl daemon-reload
  fi
  rm -rf "$home"
  echo "Removed $home. Kept $config and the data folder that it names: delete them if you no longer need them."
}

data="" action=install_agent
case "$#:${1:-}" in
  0:) ;;
  2:--data) data=${2%/}; [ -n "${data##-*}" ] || refuse "--data: expected a folder for the agent alone" ;;
  1:--remove) action=remove_agent ;;
  1:--help | 1:-h) usage; exit ;;
  *) usage >&2; exit 2 ;;
esac
[ "$(id -u)" = 0 ] || refuse "this needs root: use sudo"
cd /
[ "$action" = remove_agent ] || check_archive
. "$source/share/storage.sh"
$action
