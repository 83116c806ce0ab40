-- This is what you add to your database. References are compared and sorted byte by byte.
-- In MySQL and MariaDB, write VARBINARY(64) for each VARCHAR(64) COLLATE "C".

-- Held money stays in the balance. The constraint keeps your other programs from spending it.
ALTER TABLE insured ADD held DECIMAL(16, 2) DEFAULT 0 NOT NULL;
ALTER TABLE insured ADD CONSTRAINT held_is_covered CHECK (held = 0 OR held BETWEEN 0 AND balc);

-- The response to each call that can move money. Rule 4: never delete a row of this table or of the next two.
CREATE TABLE gongji_response (
  kind     VARCHAR(10)             NOT NULL,
  ref      VARCHAR(64) COLLATE "C" NOT NULL,
  digest   VARCHAR(44)             NOT NULL, -- of the request's content
  response VARCHAR(1000)           NOT NULL,
  PRIMARY KEY (kind, ref)
);

-- Rule 5: a hold has no expiry. Only a capture or a release ends it.
CREATE TABLE gongji_hold (
  ref       VARCHAR(64) COLLATE "C"  NOT NULL PRIMARY KEY,
  state     VARCHAR(10)              NOT NULL, -- open, captured, released or refused
  reason    VARCHAR(20),                       -- why it was refused
  psn_no    VARCHAR(64) COLLATE "C",           -- NULL if it was never placed
  placed_at BIGINT,                            -- milliseconds since 1970
  held      DECIMAL(16, 2) DEFAULT 0 NOT NULL,
  captured  DECIMAL(16, 2) DEFAULT 0 NOT NULL,
  refunded  DECIMAL(16, 2) DEFAULT 0 NOT NULL
);
CREATE INDEX gongji_hold_state ON gongji_hold (state, ref);

CREATE TABLE gongji_refund (
  ref    VARCHAR(64) COLLATE "C" NOT NULL PRIMARY KEY,
  amount DECIMAL(16, 2)          NOT NULL -- 0 if the reference was voided
);

-- The movements, which the gateway reconciles every day.
CREATE TABLE gongji_entry (
  psn_no   VARCHAR(64) COLLATE "C" NOT NULL,
  seq      BIGINT                  NOT NULL, -- 1, 2, 3, … within the account
  moved_at BIGINT                  NOT NULL, -- milliseconds since 1970
  kind     VARCHAR(10)             NOT NULL,
  ref      VARCHAR(64) COLLATE "C" NOT NULL,
  amount   DECIMAL(16, 2)          NOT NULL,
  balc     DECIMAL(16, 2)          NOT NULL, -- after the movement
  held     DECIMAL(16, 2)          NOT NULL, -- after the movement
  PRIMARY KEY (psn_no, seq)
);
CREATE INDEX gongji_entry_time ON gongji_entry (moved_at, psn_no, seq);

-- The one row lets the gateway stop its nodes from before a restore.
CREATE TABLE gongji_generation (
  id         INTEGER NOT NULL PRIMARY KEY,
  history    VARCHAR(64) COLLATE "C",
  generation BIGINT  NOT NULL
);
INSERT INTO gongji_generation VALUES (1, NULL, 0);
