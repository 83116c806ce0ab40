-- The columns mean what they mean for PostgreSQL. References and accounts are VARBINARY, so that neither letter case
-- nor trailing spaces are ignored. Times are in UTC. Every statement can be repeated, because MySQL cannot roll back
-- a CREATE TABLE.
create table if not exists {schema}.account (
  account   varbinary(64) primary key,
  held      bigint not null default 0,           -- fen in open holds
  taken     bigint not null default 0,           -- the part of held that has left the account already
  balance   bigint not null default 0,           -- fen, as the adapter saw it last, with what is taken
  movements bigint not null default 0,           -- how many there are
  changed   datetime(6),                         -- time of the last movement
  year      integer not null default 0,          -- business year of the first hold that found no opening
  opening   bigint not null default 0,           -- the balance before that hold
  check (taken >= 0 and held >= taken)
) engine = InnoDB;

create table if not exists {schema}.hold (
  ref      varbinary(64) primary key,
  account  varbinary(64) not null,               -- empty if the hold found none
  asked    bigint not null,
  floor    bigint not null,
  state    smallint not null,                    -- 1 open, 2 captured, 3 released, 4 rejected
  reason   varbinary(64) not null,               -- of state 4
  held     bigint not null,
  taken    boolean not null,                     -- the money left the account at the hold
  capture  varbinary(64) not null,               -- a capture to which an external core system has not responded
  captured bigint not null,
  refunded bigint not null,                      -- with refunds to which an external core system has not responded
  placed   datetime(6) not null,
  key hold_open (state, ref),
  check (captured between 0 and held and refunded between 0 and captured)
) engine = InnoDB;

create table if not exists {schema}.act (
  kind     varbinary(16) not null,               -- capture, release, refund, void, generation
  ref      varbinary(64) not null,
  subject  varbinary(64) not null,               -- reference of the hold, or of the refund for a void
  amount   bigint not null,
  state    smallint not null,                    -- 1 in progress, 2 done, 3 rejected
  reason   varbinary(64) not null,               -- of state 3
  captured bigint not null,                      -- of the reason captured
  asked    datetime(6) not null,
  primary key (kind, ref)
) engine = InnoDB;

create table if not exists {schema}.movement (
  id      bigint auto_increment primary key,
  account varbinary(64) not null,
  seq     bigint not null,                       -- counts from 1 within its account
  at      datetime(6) not null,
  kind    varbinary(16) not null,                -- hold, capture, release, refund
  ref     varbinary(64) not null,
  amount  bigint not null,
  balance bigint not null,                       -- after it
  held    bigint not null,                       -- after it
  unique key movement_seq (account, seq),
  key movement_at (at, id)
) engine = InnoDB;

-- The adapter only locks these rows. The rows from 0 stand for references, -1 for the generation, and -2 is written to
-- make a transaction wait for the replica.
create table if not exists {schema}.row_lock (id integer primary key, writes bigint not null default 0) engine = InnoDB;

-- MySQL 5.7 has no WITH, so the digits are repeated.
insert ignore into {schema}.row_lock (id)
select a.n * 512 + b.n * 64 + c.n * 8 + d.n from
(select 0 n union select 1 union select 2 union select 3 union select 4 union select 5 union select 6 union select 7) a,
(select 0 n union select 1 union select 2 union select 3 union select 4 union select 5 union select 6 union select 7) b,
(select 0 n union select 1 union select 2 union select 3 union select 4 union select 5 union select 6 union select 7) c,
(select 0 n union select 1 union select 2 union select 3 union select 4 union select 5 union select 6 union select 7) d
union all select -1 union all select -2;
