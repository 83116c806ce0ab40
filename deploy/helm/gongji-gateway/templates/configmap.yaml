{{- $replicas := int .Values.replicas }}
{{- if or (lt $replicas 3) (gt $replicas 9) }}{{ fail "replicas: 应为 3 至 9 / must be 3 to 9" }}{{ end }}
{{- if not .Values.image }}{{ fail "image: 缺少此值，请在 values 中设置 / is missing: set it in your values" }}{{ end }}
{{- if not (include "gongji.usesSecrets" .) }}
  {{- /* The default of config in values.yaml. */}}
  {{- $usual := dict "region" "" "kafka" (dict "brokers" list) "directory" (dict "file" "/etc/gongji/files/directory.json" "roots" list) "keys" (dict "dir" "/var/lib/gongji/keys" "kek_file" "/run/gongji/private/kek") "operators" (dict "file" "/etc/gongji/files/operators.json") "api_tls" (dict "client_ca_file" "/etc/gongji/files/platforms-ca.crt") }}
  {{- if and .Values.config (ne (toJson .Values.config) (toJson $usual)) }}
    {{- fail "config: 仅用于 filesSecret，请将配置写入 region.yaml / applies only with filesSecret: write the settings into region.yaml" }}
  {{- end }}
  {{- if .Values.renewCertificates }}{{ fail "renewCertificates: 仅用于 filesSecret，请删除 / applies only with filesSecret: leave it out" }}{{ end }}
{{- else }}
{{- if .Values.kekSecret }}{{ fail "kekSecret: 不能与 filesSecret 同用，请删除 / does not apply with filesSecret: leave it out" }}{{ end }}
{{- $made := fromYaml (.Values.regionConfig | default "") }}
{{- if and .Values.regionConfig (not $made.peers) }}
  {{- fail "regionConfig: 应为节点的 gateway.yaml，请使用 --set-file / must be a node's gateway.yaml: use --set-file" }}
{{- end }}
{{- $shared := omit $made "node_id" "data_dir" "listen" "peers" "tls" }}
{{- range list "api_tls" "admin_tls" }}
  {{- $tls := get $shared . }}
  {{- if and $tls (eq (toString $tls.cert_file) "node.crt") }}{{ $_ := set $shared . (omit $tls "cert_file" "key_file") }}{{ end }}
{{- end }}
{{- $given := merge (deepCopy .Values.config) $shared }}
{{- include "gongji.placeFiles" $given }}
{{- range $name, $value := dict "filesSecret" .Values.filesSecret "keysSecret" .Values.keysSecret "config.region" $given.region "config.kafka.brokers" $given.kafka.brokers "config.directory.roots" $given.directory.roots }}
  {{- if not $value }}{{ fail (printf "%s: 缺少此值，请在 values 中设置 / is missing: set it in your values" $name) }}{{ end }}
{{- end }}
{{- range list "node_id" "data_dir" "listen" "peers" "tls" }}
  {{- if hasKey $given . }}{{ fail (printf "config.%s: 由 chart 设置，请删除 / is set by the chart: leave it out" .) }}{{ end }}
{{- end }}
{{- range $key := list "target" "second_target" }}
  {{- $target := dig "backup" $key "" $given }}
  {{- $mounted := or (not $target) (contains "://" $target) }}
  {{- range $.Values.extraVolumeMounts }}
    {{- $mounted = or $mounted (hasPrefix (print (clean .mountPath) "/") (print (clean $target) "/")) }}
  {{- end }}
  {{- if not $mounted }}
    {{- fail (printf "config.backup.%s: 目录须位于 extraVolumeMounts 的共享卷上 / a folder must be on a shared volume of extraVolumeMounts" $key) }}
  {{- end }}
{{- end }}
{{- $peers := list }}
{{- $wanted := list }}
{{- range until $replicas }}
  {{- $id := printf "%s-%d" $.Release.Name . }}
  {{- $host := printf "%s.%s-nodes.%s.svc.%s" $id $.Release.Name $.Release.Namespace $.Values.clusterDomain }}
  {{- $peers = append $peers (dict "id" $id "addr" (print $host ":18002") "api" (print "https://" $host ":18000")) }}
  {{- $wanted = append $wanted (print $id "=" $host) }}
{{- end }}
{{- with $made.peers }}
  {{- $named := list }}
  {{- range . }}{{ $named = append $named (print .id "=" (trimSuffix ":18002" .addr)) }}{{ end }}
  {{- if ne (toJson (sortAlpha $named)) (toJson $wanted) }}
    {{- fail (printf "regionConfig: 节点与此 release 不符，应为 / its nodes differ from this release's, which are --nodes %s" (join "," $wanted)) }}
  {{- end }}
  {{- $peers = . }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "gongji.labels" . }}
data:
{{- range $peers }}
  {{- $pair := dict "cert_file" (printf "/etc/gongji/files/%s.crt" .id) "key_file" (printf "/etc/gongji/files/%s.key" .id) }}
  {{- if $.Values.renewCertificates }}{{ $_ := set $pair "cert_file" "/var/lib/gongji/tls/node.crt" }}{{ end }}
  {{- $node := dict "region" (toString $given.region) "node_id" .id "data_dir" "/var/lib/gongji/data" "peers" $peers }}
  {{- $_ := set $node "listen" (dict "api" ":18000" "admin" ":18001" "peer" ":18002") }}
  {{- $_ = set $node "tls" (merge (dict "ca_file" "/etc/gongji/files/ca.crt") $pair) }}
  {{ .id }}.yaml: |
    {{- merge $node (deepCopy $given) (dict "api_tls" $pair "admin_tls" $pair) | toYaml | nindent 4 }}
{{- end }}
{{- end }}
