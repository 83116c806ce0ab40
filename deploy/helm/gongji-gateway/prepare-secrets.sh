# Copies the secrets before the node starts. The files of a Secret belong to root and are read-only. The gateway accepts
# a secret only if no other user can access it, and it needs to write to its key ring.
set -eu
umask 077
mkdir -p /run/gongji/private
for file in /etc/gongji/files/*; do cat "$file" >"/run/gongji/private/${file##*/}"; done

ring=/var/lib/gongji/keys
mkdir -p $ring
for file in /etc/gongji/keys/*; do
  to=$ring/${file##*/}
  # Never overwrite an existing key, and never restore a key that the node has destroyed.
  if [ -e "$to" ] || [ -e "${to%.key}.destroyed" ]; then continue; fi
  # Do not mark an existing key as destroyed. Only two security officers of the region may destroy it.
  if [ -e "${to%.destroyed}.key" ]; then continue; fi
  cat "$file" >"$to.new"
  sync "$to.new"
  mv "$to.new" "$to"
done
# Kubernetes may have given the pod's group access to the volume.
chmod -R go= $ring
