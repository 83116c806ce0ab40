{{- $given := .Values.config }}
{{- range $name, $value := dict "image" .Values.image "filesSecret" .Values.filesSecret "keysSecret" .Values.keysSecret "config.region" $given.region "config.kafka.brokers" $given.kafka.brokers "config.directory.roots" $given.directory.roots }}
  {{- if not $value }}{{ fail (printf "%s: 缺少此值，请在 values 中设置 / is missing: set it in your values" $name) }}{{ end }}
{{- end }}
{{- range list "node_id" "data_dir" "listen" "peers" "tls" }}
  {{- if hasKey $given . }}{{ fail (printf "config.%s: 由 chart 设置，请删除 / is set by the chart: leave it out" .) }}{{ end }}
{{- end }}
{{- $replicas := int .Values.replicas }}
{{- if or (lt $replicas 3) (gt $replicas 9) }}{{ fail "replicas: 应为 3 至 9 / must be 3 to 9" }}{{ end }}
{{- $peers := list }}
{{- range until $replicas }}
  {{- $id := printf "%s-%d" $.Release.Name . }}
  {{- $host := printf "%s.%s-nodes.%s.svc.%s" $id $.Release.Name $.Release.Namespace $.Values.clusterDomain }}
  {{- $peers = append $peers (dict "id" $id "addr" (print $host ":18002") "api" (print "https://" $host ":18000")) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "gongji.labels" . }}
data:
{{- range $peers }}
  {{- $pair := dict "cert_file" (printf "/etc/gongji/files/%s.crt" .id) "key_file" (printf "/etc/gongji/files/%s.key" .id) }}
  {{- $node := dict "region" (toString $given.region) "node_id" .id "data_dir" "/var/lib/gongji/data" "peers" $peers }}
  {{- $_ := set $node "listen" (dict "api" ":18000" "admin" ":18001" "peer" ":18002") }}
  {{- $_ = set $node "tls" (merge (dict "ca_file" "/etc/gongji/files/ca.crt") $pair) }}
  {{ .id }}.yaml: |
    {{- merge $node (deepCopy $given) (dict "api_tls" $pair "admin_tls" $pair) | toYaml | nindent 4 }}
{{- end }}
