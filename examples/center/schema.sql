-- Every msgid that the center has acted on, or that a 2601 has named. The key lets only the first of them through.
CREATE TABLE IF NOT EXISTS gongji_message (
  msgid VARCHAR(64) NOT NULL PRIMARY KEY
);

-- One row for each payment request. Its states are:
--   pending    The job calls settle.
--   settled    Settle has given a final result.
--   reversing  The center has given up, or the hospital has canceled. The job calls reverse.
--   closed     Reverse has given a final result, or the request is never sent.
CREATE TABLE IF NOT EXISTS gongji_request (
  request_id  VARCHAR(64)    NOT NULL PRIMARY KEY,
  bill        VARCHAR(200)   NOT NULL,           -- fixmedins_code/setl_id
  attempt     INTEGER        NOT NULL,           -- 1 for the 2207, and one more for each 2601 of a 2208
  region      VARCHAR(6)     NOT NULL,
  body        VARCHAR(4000)  NOT NULL,           -- It never changes. It contains the patient's name and number.
  state       VARCHAR(10)    NOT NULL,
  relatives   DECIMAL(14, 2) NOT NULL,           -- acct_mulaid_pay
  cash        DECIMAL(14, 2) NOT NULL,           -- psn_cash_pay
  canceled_by VARCHAR(64),                       -- the msgid of a 2208 or 2601, or of a failed 2207
  reason      VARCHAR(64),                       -- why the last result was pending
  problem     VARCHAR(200),                      -- what the center's staff must resolve
  tries       INTEGER        DEFAULT 0 NOT NULL,
  next_try    BIGINT         DEFAULT 0 NOT NULL, -- milliseconds since 1970
  UNIQUE (bill, attempt)
);
CREATE INDEX IF NOT EXISTS gongji_request_due ON gongji_request (state, next_try);
CREATE INDEX IF NOT EXISTS gongji_request_canceled ON gongji_request (canceled_by);
