# A gateway node's configuration. Start it with: go run ./gateway --config FILE
#
# The first part must be said; its values here are examples. Everything below "defaults" may be left out and
# shows what then holds. Paths that are not absolute stand relative to this file. Codes stand in quotes.

region: "110000"            # this pooling region
node_id: "110000-1"         # this node; stands in peers
data_dir: data/110000-1     # log, state and snapshots of this node alone

listen:
  api: 127.0.0.1:18000      # platforms; off loopback only with api_tls (or listen_anywhere)
  admin: 127.0.0.1:18001    # operators; loopback only (or listen_anywhere)
  api_front: ""             # trusted fronts that end their clients' TLCP (docs/tlcp.md); needs front
  peer: 10.0.0.1:18002      # the region's other nodes, TLS 1.3 with certificates of the cluster's CA

peers:                      # all nodes of the region, this one too; three lose nothing when one is lost
                            # each may name its data centre, as in site: east (docs/operations/sites.md)
  - {id: "110000-1", addr: "10.0.0.1:18002", api: "http://10.0.0.1:18000"}
  - {id: "110000-2", addr: "10.0.0.2:18002", api: "http://10.0.0.2:18000"}
  - {id: "110000-3", addr: "10.0.0.3:18002", api: "http://10.0.0.3:18000"}

kafka:
  brokers: ["10.0.1.1:9092", "10.0.1.2:9092", "10.0.1.3:9092"]
  # defaults
  create_topics: false      # true: make the topics of this region's lanes if they are missing
  replicas: 1               # of topics that are made here
  tls:                      # with the brokers (docs/kafka.md); read again when changed; all empty: no TLS
    ca_file: ""             # who vouches for the brokers; empty: the system's authorities
    cert_file: ""           # of this region, for brokers that ask for one
    key_file: ""
    server_name: ""         # the name in the brokers' certificates; empty: each broker's host
  sasl:                     # all empty: no login
    mechanism: ""           # plain, scram-sha-256, scram-sha-512
    user: ""
    password_file: ""       # read again when changed

directory:
  file: directory.json      # the first version; later ones arrive through Kafka
  threshold: 2              # how many of the roots must have signed. Always set it: if it is left out, 1 is enough
  roots:                    # copy threshold and roots from the office's roots.yaml
    - {id: root-1, public: "BDLEriwfGYEZX5kERmo5yZSP4wu/8mYL4XFaRYkzTHTHvDc2ovT2d5xZvc7ja2khU9Cph3zGKkdAAt8y5SE58KA="}
    - {id: root-2, public: "BPzQSW4Z+CG93OIeOmax+GRavH7qB3vDH120xYY0V2eF/F0+U9oErknVb8oxymX0e19+M2ob9f3NbS2tk2edKGc="}
    - {id: root-3, public: "BI5tPDLd4a0xIzlVHFvH3EY/y2NMreZ+hINLFpE2PRIMn09wpPhtn267d976j+y117V3ifw+zJuNPynY2Hsozzs="}
  # defaults
  require_certificates: true # a directory whose keys have no certificates is refused; false: a pilot without an authority

keys:
  dir: keys                 # wrapped keys, see crypto/keyfile
  kek_file: kek             # what they are wrapped with; or passphrase_file
  # defaults
  passphrase_file: ""
  module: ""                # instead of a folder: unix:///path of a key module (gateway keys serve), with
  pin_file: ""              #   the PIN to work with its keys, and
  officer_pin_file: ""      #   the PIN to destroy keys; empty: this node cannot

# Who may ask this region: brought into its state once; then "gateway platforms" registers and revokes. roles: all, read,
# payments, grants, refunds, statements (or role: platform, which is all, or reader, which is read). for: whose payments and
# grants it reaches too (all, or names of platforms); empty: its own.
platforms:
  - {key_id: bj-hospitals, platform: bj, region: "110000", public: "BDLEriwfGYEZX5kERmo5yZSP4wu/8mYL4XFaRYkzTHTHvDc2ovT2d5xZvc7ja2khU9Cph3zGKkdAAt8y5SE58KA=", role: platform, roles: [], for: [], rate_per_second: 500, revoked: false, certificate_digest: "", certificate_subject: ""}

tls:
  cert_file: node.crt
  key_file: node.key
  ca_file: ca.crt
  shared_ca: false   # true: the CA serves other regions too, and certificates name their region (operations/hosts.md)

# defaults

unsigned: false             # true: unsigned requests speak for the region's platform; loopback only
listen_anywhere: false      # true: the plain API and the admin listener may leave loopback: something guards them
core_dumps: false           # true: the system may write this process's memory to disk; for developers only
fresh_start: ""             # a day, as "2026-12-01", on which empty nodes may discard the region's history (operations/generations.md)
rules_file: ""              # a document of rules for a region that has none yet (gateway rules check FILE); empty: a pilot region's invented sample

crypto:
  engine: emm               # emm or gmsm
  variable_time: false      # true: secret keys may be worked with in a time that depends on them (gmsm, or no AES instructions)

adapter:
  kind: embedded            # the book inside the region's own log; rest, postgres: the region's core system
  people_file: ""           # embedded: persons and openings, imported once
  rest:                     # a core system behind the published HTTP contract: docs/core-api.md
    url: ""                 # as https://core.example/gongji/v1
    ca_file: ""             # authorities of its certificate; empty: those of the machine. All files are read anew
    cert_file: ""           # what the gateway shows: mutual TLS
    key_file: ""
    server_name: ""         # in its certificate, if that is not the host of url
    sign:                   # who calls, beside or in place of a certificate
      dialect: ""           # tif, ca or key
      id: ""                # tif, ca: who calls, as the core system knows it
      secret_file: ""       # readable by its owner only
    timeout: 2s             # of one attempt
    attempts: 3             # of one call, all under the same reference
    connections: 16         # at most, of one node
    native_holds: true      # false: it knows no holds, the adapter keeps them in the database of postgres
    remembers_refusals: true  # rule 1, for refusals
    release_is_final: true  # rule 2
    premiums: false         # it registers premiums
  postgres:                 # accounts in a database of PostgreSQL: docs/core-postgres.md
    connection_file: ""     # the connection string, readable by its owner only
    schema: gongji          # of the adapter's own tables
    connections: 16         # at most, of one node
    timeout: 5s             # of one statement
    take_at: hold           # money leaves the account at the hold, or at the capture (a weaker promise)
    account: ""             # the region's SQL: finds an account
    take: ""                # the region's SQL: takes money out of it
    give: ""                # the region's SQL: gives money back

api_tls:                    # of the API, TLS 1.3; with client_ca_file clients must show a certificate; read again when changed
  cert_file: ""
  key_file: ""
  client_ca_file: ""

front:                      # of listen.api_front: mutual TLS 1.3 with the fronts
  cert_file: ""
  key_file: ""
  client_ca_file: ""
  pins: []                  # lower-case hex SHA-256 of the SubjectPublicKeyInfo of the fronts' certificates

national:                   # the national mobile-payment convention
  secrets_file: ""          # lines "appId secret", readable by the owner only; empty: not spoken

log:
  level: info               # debug, info, warn, error

traces:                     # OpenTelemetry: docs/operations/traces.md
  endpoint: ""              # OTLP over HTTP, as http://127.0.0.1:4318; empty: no traces
  ca_file: ""               # checks an https endpoint; empty: the system's authorities
  percent: 100              # of the payments

tuning:                     # sizes; there is no switch for fsync
  snapshot_entries: 65536   # log entries between two snapshots
  snapshot_every: 1h        # the newest snapshot, which a backup copies, gets no older
  trailing_entries: 16384   # kept behind a snapshot for slow nodes
  segment_bytes: 67108864   # of one file of the log, preallocated
  memtable_bytes: 67108864  # of the state store, which has two
  cache_bytes: 134217728    # of the state store, beside its memtables
  resident_mib: 1024        # at most, for persons, grants and accounts: about 1.5 KB a grant; 0: all are read from the disk
  disk_reserve_mib: 2048    # a disk with more free is not full, even at 95 %; 0 is 2048 too
  linger: 2ms               # a busy leader waits so long for more commands; three times as long if requests wait for peers
  entries_in_flight: 64     # to one follower, not yet answered
  gc_percent: 400           # of the Go runtime
  memory_limit_bytes: 0     # soft limit of the Go runtime; 0: none

timing:                     # time limits of this node; those of holds and payments are protocol
  election: 1s              # without a heartbeat, a follower stands for leader
  resend_after: 1s          # a message without an ack is sent again
  heartbeat: 1s             # to each peer region, when nothing else flows
  unreachable_after: 5s     # a region not heard of for so long is unreachable
  query_timeout: 3s         # a look-up at the beneficiary's home
  drain: 5s                 # after SIGTERM the node serves on while requests come, at most so long
  shutdown: 5s              # requests under way may end
operators:                  # who may ask the operators' listener; docs/operations/operators.md says how they come in
  none: false               # true asks nobody who he is: testnets, on loopback only
  file: operators.json      # the first security officers, two at least, as gateway operators enroll makes them

admin_tls:                  # of the operators' listener, TLS 1.3; empty: plain HTTP, on loopback
  cert_file: ""
  key_file: ""
  client_ca_file: ""

audit:                      # the audit log
  archive_dir: ""           # files of the log; empty: audit below data_dir
  keep_days: 183            # lines stay in the state at least that long; files are never removed by the gateway
evidence:                   # what regions signed to each other
  archive_dir: ""           # files, the same on every node; empty: evidence below data_dir
  keep_days: 90             # evidence stays in the state, and in bundles, at least that long; files are never removed
  archive_messages: 50000   # an archive is closed when the day is over, or after so many messages
sweep:                      # the leader's daily look at the insurance of everybody behind a grant
  from_hour: 0              # it begins at this hour in Beijing
  grants_per_second: 700    # at most: ten million grants, seen from both sides, in eight hours
rotation:                   # the leader's walk while a key at rest is replaced
  records_per_second: 1000  # at most: ten million persons in three hours
backup:                     # continuous backup by the leader, the same on all nodes; docs/operations/backup.md
  target: ""                # a folder that all nodes share, or s3://BUCKET/PREFIX; empty: off
  s3_file: ""               # private file with the endpoint and keys, for s3://
  snapshot_every: 1h        # the log is shipped twice a second, an incremental snapshot this often
  keep_last: 3              # newest snapshots that are kept, with the log after them
  keep_days: 7              # days whose newest snapshot is kept
  keep_months: 6            # months whose newest snapshot is kept
  keep_all: false           # true removes nothing, for a store that forbids deleting
upgrade:                    # when the region takes a newer effects version; docs/operations/upgrade.md
  hold: false               # true: not yet, so that all nodes can still go back
  without: []               # members that are lost for good, and are not waited for

notices:                    # how platforms are called; docs/operations/notices.md
  ca_file: ""               # authorities of their certificates, in PEM; empty: the system's
  allow_local: false        # true also calls loopback and link-local addresses, loopback by plain HTTP too
