# Prometheus alert rules for the gateway. For setup instructions, see docs/operations/alarms.md.
# Each alert has one runbook, and one rule for each cause.
# The rules require a job named "gongji", a "region" label on each node, and a scrape at least once a minute.
groups:
  - name: gongji
    rules:
      - record: region:gongji_payment_requests:rate5m
        expr: sum by (region) (rate(gongji_api_requests_total{operation=~"settlePayment|createPayment|completePayment"}[5m]))
      - record: region:gongji_payment_faults:rate5m
        expr: |
          sum by (region) (
            rate(gongji_api_requests_total{operation=~"settlePayment|createPayment|completePayment", status=~"429|50[0234]"}[5m])
            or rate(gongji_payments_total{outcome="failed"}[5m]))

      - alert: GongjiPaymentsFail
        expr: |
          region:gongji_payment_faults:rate5m * 300 > 2
          and region:gongji_payment_faults:rate5m / region:gongji_payment_requests:rate5m > 0.05
        for: 1m
        labels: {severity: critical, cause: faults}
        annotations:
          summary: "{{ $labels.region }} 支付因故障失败 / payments are failing because of a technical fault"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/payments-fail.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/payments-fail.zh-CN.md

      - alert: GongjiPaymentsSlow
        expr: histogram_quantile(0.9, sum by (region, le) (rate(gongji_api_request_seconds_bucket{operation=~"settlePayment|createPayment"}[5m]))) > 2
        for: 5m
        labels: {severity: warning, cause: latency}
        annotations: &payments-slow
          summary: "{{ $labels.region }} 支付缓慢 / payments are slow"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/payments-slow.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/payments-slow.zh-CN.md
      - alert: GongjiPaymentsSlow
        expr: sum by (region, slow_region) (increase(gongji_overload_rejections_total[2m])) > 0
        for: 3m
        labels: {severity: warning, cause: overload}
        annotations: *payments-slow

      - alert: GongjiNoLeader
        expr: |
          count by (region) (up{job="gongji", region!=""} or last_over_time(consensus_leader[1h]))
          unless max by (region) (consensus_leader) == 1
        for: 30s
        labels: {severity: critical, cause: no_leader}
        annotations:
          summary: "{{ $labels.region }} 没有主节点，无法支付 / the region has no leader, so nobody can pay"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/no-leader.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/no-leader.zh-CN.md
      - alert: GongjiNoLeader
        expr: max by (region) (gongji_history_blocked) == 1
        for: 30s
        labels: {severity: critical, cause: history}
        annotations:
          summary: "{{ $labels.region }} 节点以空目录启动或已被取代，无法支付 / the nodes started with empty data folders or were replaced, so nobody can pay"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/no-leader.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/no-leader.zh-CN.md

      - alert: GongjiNodeDown
        expr: up{job="gongji"} == 0 or sum by (region, instance) (gongji_host_region{state!="running"})
        for: 2m
        labels: {severity: warning, cause: down}
        annotations: &node-down
          summary: "{{ $labels.region }} 节点停止或失联 / a node is down or disconnected"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/node-down.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/node-down.zh-CN.md
      - alert: GongjiNodeDown
        expr: |
          consensus_members_unreachable > 0
          unless on (region) (up{job="gongji"} == 0 or gongji_host_region{state!="running"})
        for: 2m
        labels: {severity: warning, cause: cut_off}
        annotations: *node-down

      - alert: GongjiNodeUnfit
        expr: consensus_leadership_refused == 1
        for: 1m
        labels: {severity: warning, cause: refuses}
        annotations: &node-unfit
          summary: "{{ $labels.region }} 节点无法接任主节点 / a node may be unable to take over as leader"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/node-unfit.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/node-unfit.zh-CN.md
      - alert: GongjiNodeUnfit
        expr: abs(consensus_clock_offset_seconds) > 0.1
        for: 2m
        labels: {severity: warning, cause: clock}
        annotations: *node-unfit
      - alert: GongjiNodeUnfit
        expr: min by (region) (consensus_log_ahead_seconds) > 5
        for: 1m
        labels: {severity: critical, cause: log_time}
        annotations: *node-unfit
      - alert: GongjiNodeUnfit
        expr: consensus_follower_stuck == 1 or increase(consensus_snapshots_repeated_total[10m]) > 2
        for: 1m
        labels: {severity: warning, cause: stuck}
        annotations: *node-unfit
      - alert: GongjiNodeUnfit
        expr: increase(consensus_restarts_total[10m]) > 1.5
        labels: {severity: warning, cause: restarts}
        annotations: *node-unfit
      - alert: GongjiNodeUnfit
        expr: gongji_checks_failed > 0
        for: 2m
        labels: {severity: warning, cause: check}
        annotations: *node-unfit

      - alert: GongjiDiskFills
        expr: consensus_disk_used_ratio >= 0.8 unless consensus_disk_full == 1
        for: 2m
        labels: {severity: warning, cause: low}
        annotations: &disk-fills
          summary: "{{ $labels.region }} 数据盘将满或已满 / a data disk is almost full or full"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/disk-fills.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/disk-fills.zh-CN.md
      - alert: GongjiDiskFills
        expr: consensus_disk_full == 1
        labels: {severity: critical, cause: full}
        annotations: *disk-fills

      - alert: GongjiDiskDamaged
        expr: consensus_damage_total > 0
        labels: {severity: warning, cause: damage}
        annotations:
          summary: "{{ $labels.region }} 磁盘损坏了文件 / a node found corrupted files on its disk"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/disk-damaged.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/disk-damaged.zh-CN.md

      - alert: GongjiBackupOld
        expr: min by (region) (gongji_backup_age_seconds) > 2 * 3600
        for: 5m
        labels: {severity: warning, cause: backup}
        annotations: &backup-old
          summary: "{{ $labels.region }} 没有近期备份 / there is no recent backup"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/backup-old.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/backup-old.zh-CN.md
      - alert: GongjiBackupOld
        expr: gongji_snapshot_age_seconds > 2 * 3600
        for: 5m
        labels: {severity: warning, cause: snapshot}
        annotations: *backup-old

      - alert: GongjiBackupLags
        expr: max by (region) (gongji_backup_lag_seconds) > 30
        for: 2m
        labels: {severity: warning, cause: lag}
        annotations: &backup-lags
          summary: "{{ $labels.region }} 持续备份滞后 / continuous backup has fallen behind"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/backup-lags.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/backup-lags.zh-CN.md
      - alert: GongjiBackupLags
        expr: sum by (region) (increase(gongji_backup_gaps_total[1h])) > 0
        labels: {severity: warning, cause: gap}
        annotations: *backup-lags

      - alert: GongjiKafkaTrouble
        expr: min by (region) (gongji_kafka_reachable) == 0
        for: 1m
        labels: {severity: critical, cause: away}
        annotations: &kafka-trouble
          summary: "{{ $labels.region }} Kafka 故障 / Kafka is unavailable, is misconfigured or has lost data"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/kafka-trouble.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/kafka-trouble.zh-CN.md
      - alert: GongjiKafkaTrouble
        expr: max by (region, trouble) (gongji_kafka_trouble{trouble=~"topic|right|setting|quota"}) > 0
        for: 2m
        labels: {severity: warning, cause: setup}
        annotations: *kafka-trouble
      - alert: GongjiKafkaTrouble
        expr: sum by (region) (increase(gongji_lanes_rewound_total[10m])) > 0
        labels: {severity: warning, cause: data_lost}
        annotations: *kafka-trouble

      - alert: GongjiPeerUnreachable
        expr: max by (region, peer) (gongji_peer_unreachable == 1 unless on (region, instance) gongji_kafka_reachable == 0) unless on (region) gongji_recovery_stage == 1
        for: 1m
        labels: {severity: warning, cause: silent}
        annotations: &peer-unreachable
          summary: "{{ $labels.region }} 其他统筹区无响应 / a peer region does not respond"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/peer-unreachable.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/peer-unreachable.zh-CN.md
      - alert: GongjiPeerUnreachable
        expr: |
          sum by (region, peer) (increase(gongji_messages_resent_total[3m])) > 0
          and max by (region, peer) (gongji_outbox_messages) > 0
          unless max by (region, peer) (gongji_peer_unreachable) == 1
        for: 5m
        labels: {severity: warning, cause: no_acks}
        annotations: *peer-unreachable

      - alert: GongjiLinkStopped
        expr: max by (region, peer, reason) (gongji_link_stopped{reason!~"new_epoch|reuniting"}) == 1
        labels: {severity: critical, cause: stopped}
        annotations: &link-stopped
          summary: "{{ $labels.region }} 链路已停止，需人工处理 / a link with a peer region has stopped and needs an operator"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/link-stopped.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/link-stopped.zh-CN.md
      # A link usually resumes automatically after a restore, and GongjiRecovery covers the links of the restored region.
      - alert: GongjiLinkStopped
        expr: |
          max by (region, peer, reason) (gongji_link_stopped{reason=~"new_epoch|reuniting"}) == 1
          unless on (region) gongji_recovery_uncompared_peers > 0
        for: 5m
        labels: {severity: critical, cause: restarted}
        annotations: *link-stopped
      - alert: GongjiLinkStopped
        expr: sum by (region, what) (increase(gongji_alarms_total{what=~"receipt_forked|history_lost|link_anew|differences|member_revoked"}[1h])) > 0
        labels: {severity: warning, cause: history}
        annotations: *link-stopped

      - alert: GongjiRecovery
        expr: max by (region) (gongji_recovery_stage) > 0
        labels: {severity: critical, cause: closed}
        annotations: &recovery
          summary: "{{ $labels.region }} 灾后恢复尚未完成 / the recovery after a restore is not complete"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/recovery.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/recovery.zh-CN.md
      - alert: GongjiRecovery
        expr: max by (region) (gongji_recovery_uncompared_peers) > 0 and max by (region) (gongji_recovery_stage) == 0
        for: 15m
        labels: {severity: warning, cause: peers}
        annotations: *recovery

      - alert: GongjiInputRefused
        expr: |
          sum by (region, peer, reason) (increase(gongji_parcels_refused_total{reason!="replayed"}[10m])) > 0
          or sum by (region, peer, reason) (increase(gongji_messages_refused_total{
            reason!~"answer_unasked|query_stale|query_replayed|look_up|grant_not_own|pair_closed"}[10m])) > 0
          or sum by (region, peer, reason) (increase(gongji_messages_refused_total{reason=~"look_up|grant_not_own|pair_closed"}[10m])) > 100
          or sum by (region, peer) (increase(gongji_tickets_refused_total[10m])) > 0
          or sum by (region, peer) (increase(gongji_lane_delayed_seconds_total[10m])) > 30
        labels: {severity: warning, cause: traffic}
        annotations: &input-refused
          summary: "{{ $labels.region }} 来自 Kafka 的数据被拒收 / data received through Kafka was rejected"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/input-refused.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/input-refused.zh-CN.md
      - alert: GongjiInputRefused
        expr: sum by (region, source, reason) (increase(gongji_directories_refused_total{reason!="directory_older"}[10m])) > 0
        labels: {severity: warning, cause: directory}
        annotations: *input-refused

      # A new leader reads old records in one burst, which is shorter than the wait.
      - alert: GongjiInboxFlooded
        expr: sum by (region) (rate(gongji_inbox_records_total{result!="accepted"}[2m])) > 5
        for: 3m
        labels: {severity: warning, cause: flood}
        annotations: &inbox-flooded
          summary: "{{ $labels.region }} 收件箱收到大量无效记录，或有记录被丢弃 / the inbox is flooded, or records are dropped"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/inbox-flooded.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/inbox-flooded.zh-CN.md
      - alert: GongjiInboxFlooded
        expr: sum by (region) (increase(gongji_inbox_records_total{result="dropped"}[10m])) > 0
        labels: {severity: warning, cause: dropped}
        annotations: *inbox-flooded

      - alert: GongjiEndsSoon
        expr: min by (region) (gongji_directory_seconds_left and gongji_directory_version > 0) < 60 * 86400
        labels: {severity: warning, cause: directory}
        annotations: &ends-soon
          summary: "{{ $labels.region }} 密钥、证书、成员目录或缴费期即将到期或已到期 / a key, a certificate, the directory or the premium season expires soon or has expired"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/ends-soon.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/ends-soon.zh-CN.md
      - alert: GongjiEndsSoon
        expr: |
          min by (region, kind, member, name, use) (
            gongji_certificate_left_seconds{kind!="revocation_list"} < 60 * 86400 or gongji_certificate_left_seconds < 86400)
        labels: {severity: warning, cause: certificate}
        annotations: *ends-soon
      - alert: GongjiEndsSoon
        expr: |
          min by (region, kind, member, name, use) (
            (gongji_directory_seconds_left and gongji_directory_version > 0)
            or gongji_certificate_left_seconds{kind!~"revocation_list|pair|rules_pair|platform_key"}) < 2 * 86400
        labels: {severity: critical, cause: last_days}
        annotations: *ends-soon
      - alert: GongjiEndsSoon
        expr: |
          sum by (region, purpose) (gongji_premiums{state=~"open|waiting"}) > 0
          and max by (region, purpose) (gongji_premium_season_left_seconds) < 14 * 86400
        for: 5m
        labels: {severity: warning, cause: season}
        annotations: *ends-soon

      - alert: GongjiKeysTrouble
        expr: gongji_keys_reached == 0 or gongji_keys_missing > 0 or gongji_directory_keys_missing{kind="current"} > 0
        for: 1m
        labels: {severity: critical, cause: away}
        annotations: &keys-trouble
          summary: "{{ $labels.region }} 密钥故障 / a node cannot use its keys correctly"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/keys-trouble.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/keys-trouble.zh-CN.md
      - alert: GongjiKeysTrouble
        expr: |
          gongji_key_rotation_stalled == 1 or gongji_keys_to_destroy > 0
          or gongji_directory_keys_missing{kind="upcoming"} > 0
          or increase(gongji_alarms_total{what="person_twice"}[1h]) > 0
        for: 2m
        labels: {severity: warning, cause: rotation}
        annotations: *keys-trouble
      - alert: GongjiKeysTrouble
        expr: max by (region) (gongji_upkeep_trouble{what=~"unrequested|vetoed|withdrawn"}) == 1
        labels: {severity: critical, cause: unrequested}
        annotations: *keys-trouble
      - alert: GongjiKeysTrouble
        # platform_key lasts for weeks, so it is a separate alert that hides no other trouble.
        expr: >-
          max by (region) (gongji_upkeep_trouble{what!~"unrequested|vetoed|withdrawn|platform_key"}) == 1
          or max by (region, what) (gongji_upkeep_trouble{what="platform_key"}) == 1
        for: 2m
        labels: {severity: warning, cause: upkeep}
        annotations: *keys-trouble
      - alert: GongjiKeysTrouble
        expr: gongji_crypto_variable_time == 1 or increase(gongji_crypto_engine_disagreements_total[1h]) > 0
        labels: {severity: warning, cause: engine}
        annotations: *keys-trouble

      - alert: GongjiCoreAway
        expr: |
          (sum by (region) (increase(gongji_core_calls_total{outcome="failed"}[5m])) > 2)
          / sum by (region) (increase(gongji_core_calls_total[5m])) > 0.1
          or max by (region) (gongji_core_fault) == 1
        for: 1m
        labels: {severity: critical, cause: calls}
        annotations: &core-away
          summary: "{{ $labels.region }} 核心系统无法扣款 / the core system cannot process payments"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/core-away.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/core-away.zh-CN.md
      - alert: GongjiCoreAway
        expr: |
          max by (region) (gongji_sweep_late) == 1
          or sum by (region) (increase(gongji_premium_undecided_total[15m])) > 2
        for: 5m
        labels: {severity: warning, cause: daily_work}
        annotations: *core-away
      - alert: GongjiCoreAway
        expr: sum by (region) (increase(gongji_core_lost_commits_total[1h])) > 0
        labels: {severity: critical, cause: lost_commits}
        annotations:
          summary: "{{ $labels.region }} 核心数据库丢失了已确认的提交 / the core system's database has lost confirmed commits"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/core-away.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/core-away.zh-CN.md

      - alert: GongjiMoneyWaits
        expr: max by (region, thing, state) (gongji_open_overdue_seconds) > 15 * 60
        labels: {severity: warning, cause: overdue}
        annotations: &money-waits
          summary: "{{ $labels.region }} 资金业务超时未办结 / a payment, hold or refund is overdue"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/money-waits.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/money-waits.zh-CN.md
      - alert: GongjiMoneyWaits
        expr: max by (region, thing, state) (gongji_open_overdue_seconds) > 86400
        labels: {severity: critical, cause: a_day}
        annotations: *money-waits

      # The two-minute window keeps the alert firing during a leader change.
      # A region that has not finished its upgrade exports only the counter.
      - alert: GongjiMoneyDiffers
        expr: |
          max by (region, what) (max_over_time(gongji_alarms_open{
            what!~"refund_waits|limit_uncovered|clearing_late|transfer_late|day_disputed"}[2m])) > 0
          or (sum by (region, what) (increase(gongji_alarms_total{
            what!~"receipt_forked|history_lost|link_anew|differences|member_revoked|person_twice|refund_waits|limit_uncovered"}[1h])) > 0
            unless on (region) max_over_time(gongji_alarms_open[1h]))
        labels: {severity: critical, cause: claim}
        annotations: &money-differs
          summary: "{{ $labels.region }} 有资金告警未处理 / a money alarm is open"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/money-differs.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/money-differs.zh-CN.md
      - alert: GongjiMoneyDiffers
        expr: |
          max by (region, what) (max_over_time(gongji_alarms_open{
            what=~"refund_waits|limit_uncovered|clearing_late|transfer_late|day_disputed"}[2m])) > 0
        labels: {severity: warning, cause: review}
        annotations: *money-differs

      - alert: GongjiDayOpen
        expr: max by (region, peer) (gongji_reconcile_overdue) > 0 or max by (region, peer) (gongji_clearing_overdue) > 0
        for: 15m # A new leader waits ten minutes before it closes days.
        labels: {severity: warning, cause: noon}
        annotations:
          summary: "{{ $labels.region }} 业务日逾期未关账或月度逾期未清算 / a business day was not closed by noon, or a month was not cleared on time"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/day-open.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/day-open.zh-CN.md

      - alert: GongjiNoticesFail
        expr: max by (region) (gongji_notice_addresses_failing) > 0
        for: 15m
        labels: {severity: warning, cause: address}
        annotations:
          summary: "{{ $labels.region }} 平台未接收通知 / notices (webhooks) cannot be delivered to a platform"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/notices-fail.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/notices-fail.zh-CN.md

      - alert: GongjiEvidenceAtRisk
        expr: gongji_archives_missing > 0 or gongji_payment_archives_unavailable > 0
        labels: {severity: warning, cause: missing}
        annotations: &evidence-at-risk
          summary: "{{ $labels.region }} 证据或审计记录可能缺失 / evidence or audit records are at risk"
          runbook_url: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/evidence-at-risk.md
          runbook_url_zh: file:///usr/share/doc/gongji-gateway/docs/operations/alerts/evidence-at-risk.zh-CN.md
      - alert: GongjiEvidenceAtRisk
        expr: gongji_archive_newest < on (region) group_left () max by (region) (gongji_archive_newest)
        for: 15m
        labels: {severity: warning, cause: behind}
        annotations: *evidence-at-risk
      - alert: GongjiEvidenceAtRisk
        expr: increase(gongji_audit_events_total{event=~"archive_differs|evidence_incomplete|request_not_kept|audit_overflow"}[1h]) > 0
        labels: {severity: warning, cause: event}
        annotations: *evidence-at-risk
      - alert: GongjiEvidenceAtRisk
        expr: gongji_audit_waits == 1
        for: 5m
        labels: {severity: warning, cause: audit_waits}
        annotations: *evidence-at-risk
