-- What the adapter remembers of an account that had a hold.
create table {schema}.account (
  account   text primary key,
  held      bigint not null default 0,           -- fen in open holds
  taken     bigint not null default 0,           -- the part of held that has left the account already
  balance   bigint not null default 0,           -- fen, as the adapter saw it last, with what is taken
  movements bigint not null default 0,           -- how many there are
  changed   timestamptz,                         -- time of the last movement
  year      integer not null default 0,          -- business year of the first hold that found no opening
  opening   bigint not null default 0,           -- the balance before that hold
  check (taken >= 0 and held >= taken)
);

create table {schema}.hold (
  ref      text primary key,
  account  text not null default '',             -- empty where the hold found none
  asked    bigint not null default 0,
  floor    bigint not null default 0,
  state    smallint not null,                    -- 1 open, 2 captured, 3 released, 4 refused
  reason   text not null default '',             -- of state 4
  held     bigint not null default 0,
  taken    boolean not null default false,       -- the money left the account at the hold
  capture  text not null default '',             -- reference of a capture that a core system outside has not answered
  captured bigint not null default 0,
  refunded bigint not null default 0,            -- with refunds that a core system outside has not answered
  placed   timestamptz not null default clock_timestamp(),
  check (captured between 0 and held and refunded between 0 and captured)
);

create table {schema}.act (
  kind     text not null,                        -- capture, release, refund, void
  ref      text not null,
  subject  text not null,                        -- reference of the hold; of a void, that of the refund
  amount   bigint not null,
  state    smallint not null,                    -- 1 under way, 2 done, 3 refused
  reason   text not null default '',             -- of state 3
  captured bigint not null default 0,            -- of reason captured
  asked    timestamptz not null default clock_timestamp(),
  primary key (kind, ref)
);

create table {schema}.movement (
  id      bigint generated always as identity,
  account text not null,
  seq     bigint not null,                       -- counts from 1 within its account
  at      timestamptz not null,
  kind    text not null,                         -- hold, capture, release, refund
  ref     text not null,
  amount  bigint not null,
  balance bigint not null,                       -- after it
  held    bigint not null,                       -- after it
  primary key (account, seq)
);

create index movement_at on {schema}.movement (at, id);
