#!/bin/sh
# This script does not start or restart the node. An upgrade that reaches all machines at the same time must not cause
# the region to lose its quorum.
set -e
getent group gongji >/dev/null || groupadd --system gongji
getent passwd gongji >/dev/null ||
  useradd --system --gid gongji --home-dir /var/lib/gongji --no-create-home --shell /usr/sbin/nologin gongji
# The package does not own these two folders, so removing the package never deletes keys or payment data.
# A folder that already has files keeps its owner and its mode.
[ -n "$(ls -A /etc/gongji 2>/dev/null)" ] || install -d -m 0700 -o gongji -g gongji /etc/gongji
[ -d /var/lib/gongji ] || install -d -m 0700 -o gongji -g gongji /var/lib/gongji
if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi
echo "gongji-gateway: 未启动或重启节点 / no node was started or restarted: /usr/share/doc/gongji-gateway/docs/operations/install.md"
