#!/busybox sh
# shellcheck shell=dash
# Process 1 in the initrd of the arm64 guest: mounts the disk and starts systemd.
set -e
/busybox mkdir -p /dev /disk
/busybox mount -t devtmpfs devtmpfs /dev
for module in /*.ko; do /busybox insmod "$module"; done
/busybox mount -t ext4 /dev/vda /disk
exec /busybox switch_root /disk /usr/lib/systemd/systemd
