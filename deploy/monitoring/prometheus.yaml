# A Prometheus for one region. Put in your nodes' listen.admin, your region's code and your Alertmanager.
global: {scrape_interval: 15s, evaluation_interval: 15s}
rule_files: [alerts.yaml]
# alerting: {alertmanagers: [{static_configs: [{targets: ["alertmanager.example:9093"]}]}]}
scrape_configs:
  - job_name: gongji
    # With admin_tls; no client certificate is needed:
    # scheme: https
    # tls_config: {ca_file: ca.crt}
    static_configs:
      - targets: ["node-1.example:18001", "node-2.example:18001", "node-3.example:18001"]
        labels: {region: "110000"} # none for a host of many regions, which sets it itself
