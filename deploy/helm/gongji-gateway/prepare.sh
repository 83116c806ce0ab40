# Runs before the node. The files of a Secret belong to root and cannot be written; the gateway takes secrets only if
# they are its own alone, and writes into its key ring.
set -eu
umask 077
mkdir -p /run/gongji/private
for file in /etc/gongji/files/*; do cat "$file" >"/run/gongji/private/${file##*/}"; done

ring=/var/lib/gongji/keys
mkdir -p $ring
for file in /etc/gongji/keys/*; do
  to=$ring/${file##*/}
  # What the node has stays, and what it has destroyed never comes back.
  if [ -e "$to" ] || [ -e "${to%.key}.destroyed" ]; then continue; fi
  # Only the region's two officers destroy a key that the node has.
  if [ -e "${to%.destroyed}.key" ]; then continue; fi
  cat "$file" >"$to.new"
  sync "$to.new"
  mv "$to.new" "$to"
done
# Kubernetes may have opened the volume to the pod's group.
chmod -R go= $ring
