#!/.probe/busybox sh
# shellcheck shell=dash
# The command of exec probes and hooks: call.sh STATUS|hang [ARGUMENT...]. It never runs its arguments.
[ "$1" = hang ] && exec sleep 600
echo "output $*"
[ "$1" = 0 ] || echo error >&2
exit "$1"
