# What the installer and the service know about the data folder. It needs only what OpenWrt's BusyBox has.
config=/etc/edgelog/agent.toml

# Prints the setting `data`, which comes before the file's first table.
configured_data() {
  sed -n -e '/^[[:space:]]*\[/q' -e "s/^[[:space:]]*data[[:space:]]*=[[:space:]]*[\"']\([^\"']*\)[\"'].*/\1/p" "$config"
}

# Prints the nearest folder that exists on the way to this one, without links.
existing_part() (
  folder=$1
  while [ ! -d "$folder" ]; do folder=$(dirname "$folder"); done
  cd "$folder" && pwd -P
)

# Succeeds if a reboot would empty the folder: on a tmpfs, a RAM disk, or an overlay that writes to one of these.
is_in_memory() {
  awk -v folder="$(existing_part "$1")" -v memory="$(awk 'NR == 1 { print $2 }' /proc/meminfo)" \
    -v size="$(df -Pk "$(existing_part "$1")" 2>/dev/null | awk 'NR == 2 { print $2 }')" '
    # Of several mounts at one place, the last hides the others.
    function mount_of(path,  i, best) {
      best = 0
      for (i = 1; i <= NR; i++)
        if (index(path "/", place[i]) == 1 && length(place[i]) >= length(place[best])) best = i
      return best
    }
    { source[NR] = $1; place[NR] = $2 == "/" ? "/" : $2 "/"; type[NR] = $3; options[NR] = $4 }
    END {
      at = mount_of(folder)
      overlay = type[at] == "overlay"
      if (overlay && match(options[at], /upperdir=[^,]*/)) {
        # A container sees the path of its host there, which may only seem to lie on its own tmpfs. The size tells.
        if (memory + 0 > 0 && size / 2 > memory + 0) exit 1
        at = mount_of(substr(options[at], RSTART + 9, RLENGTH - 9))
      }
      # Raspberry Pi OS hides the tmpfs under its overlay. That has half of the memory, and hardly any disk is so small.
      if (overlay && place[at] == "/" && size + 0 > 0 && size / 51 <= memory / 100) exit 0
      exit !(type[at] ~ /^(tmpfs|ramfs|devtmpfs|rootfs)$/ || source[at] ~ /^\/dev\/z?ram/)
    }' /proc/mounts
}
