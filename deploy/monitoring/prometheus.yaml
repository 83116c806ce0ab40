# Prometheus configuration for one region.
# Fill in the listen.admin address of each node, your region code and the address of your Alertmanager.
global: {scrape_interval: 15s, evaluation_interval: 15s}
rule_files: [alerts.yaml]
# alerting: {alertmanagers: [{static_configs: [{targets: ["alertmanager.example:9093"]}]}]}
scrape_configs:
  - job_name: gongji
    # Copy the region's ca.crt into this folder. Prometheus needs no client certificate. Without admin_tls, remove both lines.
    scheme: https
    tls_config: {ca_file: ca.crt}
    static_configs:
      - targets: ["node-1.example:18001", "node-2.example:18001", "node-3.example:18001"]
        labels: {region: "110000"} # Omit this label for a multi-region host, which sets it automatically.
