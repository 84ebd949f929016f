#!/bin/bash
# Stands in for a running systemd: starts and stops a unit's commands. The real systemctl enables and disables.
unit=${!#}
pid=$(cat "/run/systemd/$unit.pid" 2>/dev/null)
active() { [ -n "$pid" ] && grep -qs . "/proc/$pid/cmdline"; }
case $1 in
  enable | disable) exec /bin/systemctl --root=/ "$@" ;;
  daemon-reload | reset-failed) ;;
  show) if active; then printf 'MainPID=%s\nActiveState=active\n' "$pid"; else printf 'MainPID=0\nActiveState=inactive\n'; fi ;;
  start)
    setting() { sed -n "s/^$1//p" "/etc/systemd/system/$unit"; }
    cd /
    pre=$(setting ExecStartPre=:)
    [ -z "$pre" ] || sh -c "exec env -i $(setting Environment=) $pre" || exit 1
    setsid sh -c "exec env -i $(setting Environment=) $(setting ExecStart=:)" </dev/null >/dev/null 2>&1 &
    echo $! >"/run/systemd/$unit.pid" ;;
  stop) if active; then kill "$pid"; fi; while active; do sleep 0.1; done ;;
  *) echo "unexpected command: $*" >&2; exit 1 ;;
esac
