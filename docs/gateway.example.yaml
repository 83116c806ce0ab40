# Example configuration of a gateway node. Start the node with: go run ./gateway --config FILE
#
# The settings in the first part are required, and their values here are examples. Settings below a "defaults" comment
# are optional, and show their default values. Relative paths are resolved against the folder of this file.
# Put region codes in quotes. Variables and ~ are not expanded. Credential files are reloaded when they change.
# docs/reference/configuration.md is generated from this file, so every key has a comment.

region: "110000"            # The six-digit code of this pooling region.
node_id: "110000-1"         # The ID of this node. It must be listed in peers.
data_dir: data/110000-1     # Raft log, state and snapshots. Each node needs its own folder.

listen:                     # This node's addresses, each as host:port.
  api: 127.0.0.1:18000      # Platform API. A non-loopback address requires api_tls with client_ca_file,
                            # or listen_anywhere.
  admin: 127.0.0.1:18001    # Admin API. A non-loopback address requires admin_tls or listen_anywhere.
  api_front: ""             # For trusted proxies that terminate TLCP (docs/national.md#tlcp-in-front-of-the-gateway).
                            # Requires the section front.
  peer: 10.0.0.1:18002      # For the region's other nodes. Uses TLS 1.3 with certificates from the cluster's CA.

peers:                      # All nodes of the region, including this one. Three nodes tolerate the loss of one.
  - id: "110000-1"          # The node's node_id.
    addr: "10.0.0.1:18002"  # The address at which the other nodes reach its listen.peer.
    api: "http://10.0.0.1:18000" # The base URL of its platform API, which the header Gongji-Leader reports.
    site: ""                # Optional. Its data center, such as east. It is used only for warnings
                            # (docs/capacity.md#survive-the-loss-of-a-site).
  - {id: "110000-2", addr: "10.0.0.2:18002", api: "http://10.0.0.2:18000"}
  - {id: "110000-3", addr: "10.0.0.3:18002", api: "http://10.0.0.3:18000"}

kafka:                      # The connection to Kafka, which carries all messages between regions.
  brokers: ["10.0.1.1:9092", "10.0.1.2:9092", "10.0.1.3:9092"]
                            # The addresses of the brokers, each as host:port.
  # defaults
  create_topics: false      # If true, creates the missing topics that this region uses.
  replicas: 1               # Replication factor of the topics that this node creates.
  tls:                      # TLS to the brokers (docs/kafka.md#configure-the-region). Off if all fields are empty. The
                            # files are reloaded when they change.
    ca_file: ""             # CA certificates of the brokers. If empty, the system's CAs are used.
    cert_file: ""           # This region's client certificate, for brokers that require one.
    key_file: ""            # The private key of cert_file.
    server_name: ""         # The name in the brokers' certificates. If empty, each broker's host name is used.
  sasl:                     # SASL authentication. Off if all fields are empty.
    mechanism: ""           # How the region logs in to the brokers: scram-sha-256, scram-sha-512 or plain. plain sends
                            # the password itself, so it requires TLS unless the brokers are on loopback.
    user: ""                # This region's user name in Kafka.
    password_file: ""       # Contains the user's password. The file is reloaded when it changes.

directory:                  # The federation's signed member list.
  file: directory.json      # The first version. Later versions arrive through Kafka.
  threshold: 2              # Number of root keys that must have signed. Always set it, because the default is 1.
  roots:                    # The root keys. Copy threshold and roots from the federation authority's roots.yaml.
    - id: root-1            # The ID of the root key.
      public: "BDLEriwfGYEZX5kERmo5yZSP4wu/8mYL4XFaRYkzTHTHvDc2ovT2d5xZvc7ja2khU9Cph3zGKkdAAt8y5SE58KA="
                            # Its SM2 public key, in base64.
    - {id: root-2, public: "BPzQSW4Z+CG93OIeOmax+GRavH7qB3vDH120xYY0V2eF/F0+U9oErknVb8oxymX0e19+M2ob9f3NbS2tk2edKGc="}
    - {id: root-3, public: "BI5tPDLd4a0xIzlVHFvH3EY/y2NMreZ+hINLFpE2PRIMn09wpPhtn267d976j+y117V3ifw+zJuNPynY2Hsozzs="}
  # defaults
  require_certificates: true # Rejects a directory whose keys have no certificates.
                             # Set it to false only for a pilot that has no CA.

keys:                       # The region's secret keys, in a folder or in a key module (docs/operations/keys.md).
  dir: keys                 # The folder of encrypted keys. Set either this or module.
  kek_file: kek             # Contains the key-encryption key (KEK) of dir. Set either this or passphrase_file.
  # defaults
  passphrase_file: ""       # Contains a passphrase from which the KEK is derived.
  module: ""                # unix:///path of a key module (gateway keys serve), used instead of dir.
  pin_file: ""              # Contains the PIN for using the module's keys. Required with module.
  officer_pin_file: ""      # Contains the PIN for destroying the module's keys.
                            # If empty, this node cannot destroy them.
  verify_in_module: false   # The module's device also verifies the signatures of parcels, tickets, platform requests
                            # and operator logins. Requires gateway-sdf.

platforms:                  # The platform keys that may call this region. They are imported into the region's state
                            # once. After that, use "gateway platforms" to register and revoke keys.
  - key_id: bj-hospitals    # The unique ID of the key, which requests send in the header Gongji-Key.
    platform: bj            # The name of the platform that owns the key.
    region: "110000"        # The region that the key acts for. If empty, this region. Another region's key is rejected.
    public: "BDLEriwfGYEZX5kERmo5yZSP4wu/8mYL4XFaRYkzTHTHvDc2ovT2d5xZvc7ja2khU9Cph3zGKkdAAt8y5SE58KA="
                            # The SM2 public key, in base64.
    role: reader            # An alternative to roles. platform means all, and reader means read.
    roles: []               # The kinds of calls that the key may make: any of all, read, payments, grants, refunds,
                            # statements and supervision (docs/operations/operators.md#key-permissions). Set either this
                            # or role.
    for: []                 # The other platforms whose payments and grants the key can access: a list of platform
                            # names, or [all]. If empty, the key can access only those of its own platform.
    institutions: []        # The codes of the institutions whose bills the key may pay, or [all]. A new key that
                            # pays requires it.
    rate_per_second: 500    # The limit of requests for the key. If omitted or 0, the key has no limit of its own.
    revoked: false          # If true, the key is rejected.
    certificate_digest: ""  # If set, binds the key to the client certificate whose SubjectPublicKeyInfo has this
                            # SHA-256, in lower-case hex.
    certificate_subject: "" # If set, binds the key to a client certificate with this subject, in RFC 2253 form.

tls:                        # Mutual TLS between the region's nodes.
  cert_file: node.crt       # This node's certificate.
  key_file: node.key        # The private key of cert_file.
  ca_file: ca.crt           # CA certificates of the region's nodes.
  shared_ca: false          # Set to true if the CA also serves other regions. Certificates must then name their region
                            # (docs/capacity.md#isolation-between-regions).

# defaults

unsigned: false             # If true, unsigned requests are accepted as the region's platform. Loopback only.
listen_anywhere: false      # If true, the platform API and the admin API may use non-loopback addresses without
                            # the required TLS. Something else must then protect them.
core_dumps: false           # If true, the system may write this process's memory to disk. For developers only.
fresh_start: ""             # A date, such as "2026-12-01", on which empty nodes may discard the region's history
                            # (docs/operations/recovery.md#start-a-region-from-scratch).
new_core: ""                # A date on which the nodes may accept a core system without the region's earlier holds
                            # (docs/operations/recovery.md#the-core-system-lacks-earlier-holds).
rules_file: ""              # The rules for a region that has none yet (check them with gateway rules check FILE).
                            # If empty, invented sample rules for a pilot region are used.
setup_file: ""              # The plan that two security officers approved in gateway region approve. The region
                            # imports its staff and its recovery keys once.

crypto:                     # The implementation of SM2, SM3 and SM4.
  engine: emm               # emm is emmansun/gmsm, which is faster and handles secret keys in constant time. gmsm is
                            # tjfoc/gmsm, which is unmaintained and requires variable_time.
  variable_time: false      # If true, allows operations with secret keys that are not constant-time.
                            # Required for gmsm, and for a CPU without AES instructions.

adapter:                    # The system that keeps the accounts (docs/connect.md).
  kind: embedded            # embedded keeps the accounts in the region's own replicated state.
                            # rest, postgres and mysql connect to the region's core system.
  people_file: ""           # For embedded only. People and opening balances, which are imported once.
  rest:                     # A core system that implements the published HTTP contract
                            # (docs/connect.md#connect-your-core-system-over-http). All files in this section are
                            # reloaded when they change.
    url: ""                 # The base URL of the core system, such as https://core.example/gongji/v1.
    ca_file: ""             # CA certificates of the core system. If empty, the system's CAs are used.
    cert_file: ""           # The gateway's client certificate for mutual TLS.
    key_file: ""            # The private key of cert_file.
    server_name: ""         # The name in the core system's certificate, if it differs from the host in url.
    sign:                   # Authenticates the gateway, in addition to a client certificate or instead of one.
      dialect: ""           # The headers that the core system expects. tif sends x-tif-signature (SHA-256), ca sends
                            # x-ca-signature (HMAC-SM3), and key sends the secret itself. If empty, none are sent.
      id: ""                # For tif and ca. The gateway's caller ID in the core system.
      secret_file: ""       # Contains the shared secret. Must be readable only by its owner.
    timeout: 2s             # Timeout for one attempt.
    attempts: 3             # Attempts for each call. All of them use the same reference.
    connections: 16         # Maximum connections from each node. Above 16, it also allows more concurrent holds.
    native_holds: true      # Set to false if the core system has no holds. The adapter then stores them in the
                            # database that the section postgres or mysql specifies.
    remembers_refusals: true # The core system rejects a retry of a rejected call again (contract rule 1).
    release_is_final: true  # The core system rejects a hold that arrives after its release (contract rule 2).
    premiums: false         # Set to true if the core system registers premiums.
  postgres:                 # Accounts in a PostgreSQL database (docs/core-sql.md).
    connection_file: ""     # Contains the connection string. Must be readable only by its owner.
    schema: gongji          # The schema of the adapter's own tables.
    connections: 16         # Maximum connections from each node. Above 16, it also allows more concurrent holds.
    timeout: 5s             # Timeout for one query.
    take_at: hold           # When the account is debited: hold, or capture (a weaker guarantee).
    account: ""             # The region's SQL query that finds an account.
    take: ""                # The region's SQL query that debits an account.
    give: ""                # The region's SQL query that returns money to an account.
    premium_paid: ""        # The region's SQL query that finds a paid premium. If empty, mandates are rejected.
    pay_premium: ""         # The region's SQL query that registers a premium. Set it together with premium_paid.
  mysql:                    # Accounts in MySQL or MariaDB (docs/core-sql.md#connect-mysql-or-mariadb).
    connection_file: ""     # Contains one connection string for each server. Must be readable only by its owner.
    schema: gongji          # The database of the adapter's own tables.
    connections: 16         # Maximum connections from each node. Above 16, it also allows more concurrent holds.
    timeout: 5s             # Timeout for one query.
    take_at: hold           # When the account is debited: hold, or capture (a weaker guarantee).
    account: ""             # The region's SQL query that finds an account.
    take: []                # At most 8 SQL queries that debit an account. The last one returns the new balance.
    give: []                # The region's SQL queries that return money to an account, in the same form as take.
    premium_paid: ""        # The region's SQL query that finds a paid premium. If empty, mandates are rejected.
    pay_premium: []         # The region's SQL queries that register a premium. Set them together with premium_paid.

api_tls:                    # TLS for the platform API. The files are reloaded when they change.
  cert_file: ""             # The server's certificate.
  key_file: ""              # The private key of cert_file.
  client_ca_file: ""        # CA certificates of the clients. If set, clients must present a certificate.
  min_tls: ""               # The oldest TLS version of the platforms: "1.2" (ECDHE with AES-GCM) or "1.3". If empty, it is 1.3.

front:                      # Mutual TLS with the proxies that connect to listen.api_front.
  cert_file: ""             # The server's certificate.
  key_file: ""              # The private key of cert_file.
  client_ca_file: ""        # CA certificates of the proxies.
  pins: []                  # SHA-256 of the SubjectPublicKeyInfo of each proxy's certificate, in lower-case hex.
  min_tls: ""               # The oldest TLS version of the proxies: "1.2" or "1.3". If empty, it is 1.3.
  certificate_header: ""    # The header with the client's whole certificate, as URL-encoded PEM or Base64.
                            # If empty, the proxies send its digest or subject.

national:                   # The national mobile-payment convention.
  secrets_file: ""          # Contains lines of "appId secret". Must be readable only by its owner.
                            # If empty, the convention is disabled.

log:                        # The node's log.
  level: info               # The lowest severity that is logged: debug, info, warn or error.

traces:                     # OpenTelemetry tracing (docs/operations/README.md#traces).
  endpoint: ""              # OTLP over HTTP, such as http://127.0.0.1:4318. If empty, tracing is off.
  ca_file: ""               # CA certificates of an https endpoint. If empty, the system's CAs are used.
  percent: 100              # Percentage of payments that are traced.

tuning:                     # Sizes and limits. There is no setting that disables fsync.
  snapshot_entries: 65536   # Maximum number of log entries between two snapshots. 256 MiB of log also cause one.
  snapshot_every: 1h        # Maximum age of the newest snapshot, which a backup copies.
  trailing_entries: 16384   # Log entries that are kept after a snapshot, so that slow nodes can catch up.
  segment_bytes: 67108864   # Size of one preallocated log file.
  memtable_bytes: 67108864  # Size of each of the state store's two memtables.
  cache_bytes: 134217728    # Size of the state store's cache, in addition to its memtables.
  resident_mib: 1024        # Memory limit for people, grants and accounts (about 1.5 KB for each grant).
                            # If 0, they are always read from disk.
  disk_reserve_mib: 2048    # A disk with more free space than this is not full, even at 95%.
  linger: 2ms               # How long a busy leader waits to batch more commands.
                            # While several requests wait for peer regions, the wait grows with the load, up to 32 ms.
  entries_in_flight: 64     # Maximum number of unacknowledged entries for each follower.
  gc_percent: 400           # Garbage collection target of the Go runtime.
                            # Above 100, it counts only the first 256 MiB of live data, but the heap may always double.
  memory_limit_bytes: 0     # Soft memory limit of the Go runtime. 0 means no limit.

timing:                     # This node's timeouts. The protocol fixes the timeouts of holds and payments.
  election: 1s              # A follower starts an election after this time without a heartbeat.
  resend_after: 1s          # An unacknowledged message is resent after this time.
  query_timeout: 3s         # Timeout for a lookup in the beneficiary's home region.
  drain: 5s                 # After SIGTERM, the node keeps serving while requests arrive, for at most this time.
  shutdown: 5s              # Time allowed for requests in progress to finish.

operators:                  # Access to the admin API, and the enrollment of operators
                            # (docs/operations/operators.md#enroll).
  none: false               # If true, authentication is disabled. For testnets only, and only on loopback.
  file: operators.json      # The first security officers (at least two), as created by gateway operators enroll.
  ca_file: ""               # The SM2 root and intermediate CAs of operators' tokens. If empty, only keys are checked.
  crl_file: ""              # The revocation lists of those CAs. If empty, revocations are not checked.
  require_certificates: false # If true, operators without a token can neither enroll nor log in.

admin_tls:                  # TLS 1.3 for the admin API. If empty, it uses plain HTTP on loopback.
  cert_file: ""             # The server's certificate.
  key_file: ""              # The private key of cert_file.
  client_ca_file: ""        # CA certificates of the clients. If set, clients must present a certificate.

audit:                      # The audit log.
  archive_dir: ""           # The folder of archive files. If empty, the folder audit in data_dir is used.
  keep_days: 183            # Minimum time that lines stay in the state. The files stay until they expire.

evidence:                   # The signed messages that regions have exchanged.
  archive_dir: ""           # The folder of archive files, which have the same content on every node.
                            # If empty, the folder evidence in data_dir is used.
  keep_days: 0              # Minimum time that evidence stays in the state. With 0, it stays until all nodes have it.
                            # The files stay until they expire (see retention).
  archive_messages: 50000   # An archive is closed at the end of the day, or after this many messages.

payments:                   # Payments that are older than 401 days move from the state into archive files.
  archive_dir: ""           # The folder of these files. If empty, the folder payments in data_dir is used.

sweep:                      # The leader's daily check of the insurance status of everyone who is party to a grant.
  from_hour: 0              # The hour at which the check starts, in Beijing time.
  grants_per_second: 700    # Rate limit. Ten million grants, checked from both sides, take eight hours.
  unknown_checks: 30        # Grants end after this many consecutive checks in which the core system does not know
                            # the person, or reports that their insurance has ended.

rotation:                   # The leader's scan of records while a key for data at rest is rotated.
  records_per_second: 1000  # Rate limit. A token key walks all people, and a data key also all grants
                            # and 411 days of payments. Ten million records take three hours,
                            # and 300,000 payments a day add 34 hours.

backup:                     # Continuous backup by the leader (docs/operations/backup.md#continuous-backup). Use the
                            # same settings on all nodes.
  target: ""                # A folder that all nodes share, or s3://BUCKET/PREFIX. If empty, it is off.
  s3_file: ""               # For s3:// only. A private file with the endpoint and access keys.
  snapshot_every: 1h        # Interval of incremental snapshots. The log is uploaded twice a second.
  keep_last: 3              # Number of most recent snapshots to keep, together with the log that follows them.
  keep_days: 7              # Number of days for which each day's last snapshot is kept.
  keep_months: 6            # Number of months for which each month's last snapshot is kept.
  keep_all: false           # If true, no backup is deleted. Use it for a store that forbids deletion.
  second_target: ""         # A separate store for offloaded payment archives. If empty, there is none.
  second_s3_file: ""        # Like s3_file, for second_target.
  offload_after_days: 0     # Payment archives of this age are kept only in the two stores. If 0, the nodes keep them.

retention:                  # When old data expires (docs/operations/evidence.md#retention-and-deletion). Use the same
                            # value on all nodes.
  years: 0                  # Archives of payments, evidence and audit lines expire this many years after their last
                            # change, and an identity this many years after its last grant ended
                            # (docs/operations/evidence.md#what-expires). From 3 to 100, or 0 for never. Two security
                            # officers must order each deletion.

upgrade:                    # When the region activates a newer effects version (docs/operations/upgrade.md).
  hold: false               # If true, activation is postponed, so that all nodes can still be rolled back
                            # (docs/operations/upgrade.md#keep-the-option-to-roll-back).
  without: []               # Members that are permanently lost. The upgrade does not wait for them
                            # (docs/operations/upgrade.md#a-member-is-lost). The word opening accepts opening balances
                            # that are far from the current balances.

notices:                    # Webhook calls to platforms (docs/operations/operators.md#notices-webhooks).
  ca_file: ""               # CA certificates of the platforms, in PEM. If empty, the system's CAs are used.
  allow_local: false        # If true, loopback and link-local addresses are allowed, and loopback may use plain HTTP.
