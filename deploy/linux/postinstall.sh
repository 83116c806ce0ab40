#!/bin/sh
# This script does not start or restart the node. An upgrade that reaches all machines at the same time must not cause
# the region to lose its quorum.
set -e
for name in gongji gongji-sdf; do
  getent group $name >/dev/null || groupadd --system $name
  getent passwd $name >/dev/null ||
    useradd --system --gid $name --home-dir /var/lib/$name --no-create-home --shell /usr/sbin/nologin $name
  # The package does not own these two folders, so removing the package never deletes keys or payment data.
  # A folder that already has files keeps its owner and its mode.
  [ -n "$(ls -A /etc/$name 2>/dev/null)" ] || install -d -m 0700 -o $name -g $name /etc/$name
  [ -d /var/lib/$name ] || install -d -m 0700 -o $name -g $name /var/lib/$name
done
if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi
echo "gongji-gateway: 未启动或重启节点 / no node was started or restarted: /usr/share/doc/gongji-gateway/docs/operations/install.md"
