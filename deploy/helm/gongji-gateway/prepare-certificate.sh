# The node renews its copy of the certificate. Only a changed certificate in the Secret replaces that copy.
tls=/var/lib/gongji/tls
mkdir -p $tls
if ! cmp -s "/etc/gongji/files/$POD.crt" $tls/issued.crt; then
  for name in node issued; do
    cat "/etc/gongji/files/$POD.crt" >$tls/$name.crt
    sync $tls/$name.crt
  done
fi
