# Creates the node's folder. The gateway accepts a secret only if no other user can access it.
set -eu
umask 077
mkdir -p /var/lib/gongji/node
# Kubernetes may have given the pod's group access to the volume.
chmod -R go= /var/lib/gongji/node
# The files of a Secret belong to root, so the node gets a copy of its own key-encryption key in memory.
[ ! -d /etc/gongji/kek ] || cat "/etc/gongji/kek/$POD" >/run/gongji/kek
