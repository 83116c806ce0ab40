// Code generated from gateway/internal/ops/overview; DO NOT EDIT.

export const problemTitles = [
  {
    zh: "本统筹区没有主节点",
    en: "The region has no leader",
    manual: "alerts/no-leader.md",
  },
  {
    zh: "日志时间在未来",
    en: "The log's time is in the future",
    manual: "nodes.md#repair-a-log-time-in-the-future",
  },
  {
    zh: "主节点 {} 的时钟尚未确认",
    en: "The clock of the leader {} is not confirmed",
    manual: "nodes.md#after-a-start",
  },
  {
    zh: "这是恢复演练",
    en: "This is a practice restore",
    manual: "backup.md#practice-a-restore",
  },
  {
    zh: "已从备份恢复，恢复处理尚未开始",
    en: "The region was restored, but its recovery has not started",
    manual: "recovery.md#recover-a-region",
  },
  {
    zh: "恢复处理尚未结束",
    en: "The recovery is not finished",
    manual: "recovery.md#recover-a-region",
  },
  {
    zh: "成员目录已过期",
    en: "The directory has expired",
    manual: "directory.md#age-and-expiry",
  },
  {
    zh: "成员目录已过期，区内支付将于 {} 停止",
    en: "The directory has expired, and local payments stop on {}",
    manual: "directory.md#age-and-expiry",
  },
  {
    zh: "所有节点磁盘已满",
    en: "The disks of all nodes are full",
    manual: "nodes.md#full-or-stalled-disks",
  },
  {
    zh: "主节点 {} 未就绪",
    en: "The leader {} is not ready",
    manual: "README.md#why-a-node-is-not-ready",
  },
  {
    zh: "核心系统无法扣款",
    en: "The core system cannot debit accounts",
    manual: "alerts/core-away.md",
  },
  {
    zh: "本统筹区已暂停",
    en: "The region is paused",
    manual: "payments.md#retry-release-or-pause",
  },
  {
    zh: "主节点 {} 缺少现行密钥",
    en: "The leader {} lacks a current key",
    manual: "alerts/keys-trouble.md",
  },
  {
    zh: "主节点 {} 无法正常使用 Kafka",
    en: "The leader {} cannot use Kafka properly",
    manual: "alerts/kafka-trouble.md",
  },
  {
    zh: "Kafka 故障",
    en: "Kafka is failing",
    manual: "alerts/kafka-trouble.md",
  },
  {
    zh: "与{}的链路已停止",
    en: "The link with {} has stopped",
    manual: "alerts/link-stopped.md",
  },
  {
    zh: "与 {} 个统筹区的链路已停止",
    en: "The links with {} peers have stopped",
    manual: "alerts/link-stopped.md",
  },
  {
    zh: "恢复后尚有 {} 个统筹区未完成比对",
    en: "Peers left to compare after the restore: {}",
    manual: "alerts/recovery.md",
  },
  {
    zh: "所有对端统筹区均无响应",
    en: "No peer region is responding",
    manual: "alerts/peer-unreachable.md",
  },
  {
    zh: "{}无响应",
    en: "{} is not responding",
    manual: "alerts/peer-unreachable.md",
  },
  {
    zh: "{} 个统筹区无响应",
    en: "{} peers are not responding",
    manual: "alerts/peer-unreachable.md",
  },
  {
    zh: "{}已暂停与本区的互通",
    en: "{} has paused payments with this region",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "{} 个统筹区已暂停与本区的互通",
    en: "{} peers have paused payments with this region",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "{}正在进行灾后恢复",
    en: "{} is recovering after a restore",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "{} 个统筹区正在进行灾后恢复",
    en: "{} peers are recovering after a restore",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "{}已暂停或关闭与本区的互通",
    en: "{} has paused or closed payments with this region",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "{} 个统筹区已暂停或关闭与本区的互通",
    en: "{} peers have paused or closed payments with this region",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "{}已停止与本区的链路",
    en: "{} has stopped its link with this region",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "{} 个统筹区已停止与本区的链路",
    en: "{} peers have stopped their links with this region",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "{}的网关磁盘已满",
    en: "The disks of {} are full",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "{} 个统筹区的网关磁盘已满",
    en: "The disks of {} peers are full",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "节点 {} 无响应",
    en: "Node {} is not responding",
    manual: "alerts/node-down.md",
  },
  {
    zh: "与{}的互通已暂停",
    en: "Payments with {} are paused",
    manual: "payments.md#retry-release-or-pause",
  },
  {
    zh: "与 {} 个统筹区的互通已暂停",
    en: "Payments with {} peers are paused",
    manual: "payments.md#retry-release-or-pause",
  },
  {
    zh: "{} 项密钥或证书已过期",
    en: "Expired keys or certificates: {}",
    manual: "alerts/ends-soon.md",
  },
  {
    zh: "主节点 {} 未报告状态",
    en: "The leader {} is not reporting its status",
    manual: "alerts/node-down.md",
  },
  {
    zh: "{} 项资金告警未处理",
    en: "Open money alarms: {}",
    manual: "alerts/money-differs.md",
  },
  {
    zh: "节点 {} 无法读取数据",
    en: "Node {} cannot read its state",
    manual: "../reference/console.md#nodes",
  },
  {
    zh: "节点 {} 缺少现行密钥",
    en: "Node {} lacks a current key",
    manual: "alerts/keys-trouble.md",
  },
  {
    zh: "节点 {} 缺少即将生效的密钥",
    en: "Node {} lacks an upcoming key",
    manual: "alerts/keys-trouble.md",
  },
  {
    zh: "节点 {} 未就绪",
    en: "Node {} is not ready",
    manual: "README.md#why-a-node-is-not-ready",
  },
  {
    zh: "节点 {} 正在追赶",
    en: "Node {} is catching up",
    manual: "../reference/console.md#nodes",
  },
  {
    zh: "{}未及时响应最近的冻结请求",
    en: "{} did not place the last hold in time",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "{} 个统筹区未及时响应最近的冻结请求",
    en: "{} peers did not place the last hold in time",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "{}的核心系统出现故障",
    en: "The core system of {} has failed",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "{} 个统筹区的核心系统出现故障",
    en: "The core systems of {} peers have failed",
    manual: "alerts/peer-unreachable.md#a-peer-that-declines-bills",
  },
  {
    zh: "{} 项业务已逾期",
    en: "Overdue work items: {}",
    manual: "alerts/money-waits.md",
  },
  {
    zh: "{} 项操作等待复核",
    en: "Approval requests waiting for a second operator: {}",
    manual: "operators.md#dual-control",
  },
  {
    zh: "{}响应缓慢",
    en: "{} is responding slowly",
    manual: "alerts/payments-slow.md",
  },
  {
    zh: "{} 个统筹区响应缓慢",
    en: "{} peers are responding slowly",
    manual: "alerts/payments-slow.md",
  },
  {
    zh: "节点 {} 的磁盘将满",
    en: "The disk of node {} is almost full",
    manual: "nodes.md#full-or-stalled-disks",
  },
  {
    zh: "节点 {} 的时钟有偏差",
    en: "The clock of node {} is drifting",
    manual: "alerts/node-unfit.md",
  },
  {
    zh: "节点 {} 已排空",
    en: "Node {} is drained",
    manual: "nodes.md#hand-over-and-drain",
  },
  {
    zh: "机房 {} 故障将使本统筹区停止服务",
    en: "Losing site {} would stop the region",
    manual: "../capacity.md#survive-the-loss-of-a-site",
  },
  {
    zh: "节点 {} 未设置机房",
    en: "No site is set for {}",
    manual: "../capacity.md#survive-the-loss-of-a-site",
  },
  {
    zh: "节点 {} 的归档缺失或已损坏",
    en: "Node {} has a missing or corrupted archive",
    manual: "evidence.md#repair-a-missing-or-corrupted-file",
  },
  {
    zh: "{} 项即将到期",
    en: "Items that expire soon: {}",
    manual: "alerts/ends-soon.md",
  },
  {
    zh: "{}：规则中的保费属于其他年度",
    en: "{}: the rules state the premium for another year",
    manual: "payments.md#the-amount-of-a-premium",
  },
  {
    zh: "没有近期的备份",
    en: "There is no recent backup",
    manual: "alerts/backup-old.md",
  },
  {
    zh: "持续备份滞后或失败",
    en: "Continuous backup is behind or failing",
    manual: "alerts/backup-lags.md",
  },
  {
    zh: "节点 {} 有提示",
    en: "Node {} reports a warning",
    manual: "README.md#health-endpoints",
  },
];
