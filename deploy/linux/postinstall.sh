#!/bin/sh
# Starts and restarts nothing: a new node has no configuration yet, and an update that reaches all machines at once
# must not take the region's majority away.
set -e
getent group gongji >/dev/null || groupadd --system gongji
getent passwd gongji >/dev/null ||
  useradd --system --gid gongji --home-dir /var/lib/gongji --no-create-home --shell /usr/sbin/nologin gongji
# The package does not own these two, so that no removal takes keys or money with it.
[ -d /etc/gongji ] || install -d -m 0750 -g gongji /etc/gongji
[ -d /var/lib/gongji ] || install -d -m 0700 -o gongji -g gongji /var/lib/gongji
if [ -d /run/systemd/system ]; then systemctl daemon-reload || true; fi
echo "gongji-gateway: 未启动或重启节点 / no node was started or restarted: /usr/share/doc/gongji-gateway/docs/operations/install.md"
