-- This stands for the account table that you already have. Amounts are in yuan.
CREATE TABLE insured (
  psn_no        VARCHAR(30)    NOT NULL PRIMARY KEY, -- text, because its 26 digits fit no integer type
  psn_cert_type VARCHAR(6)     NOT NULL,
  certno        VARCHAR(50)    NOT NULL,
  psn_name      VARCHAR(100)   NOT NULL,
  insutype      VARCHAR(5)     NOT NULL, -- 310 employee, 390 resident
  stas          VARCHAR(3)     NOT NULL, -- 1 normal, 2 suspended, 4 terminated
  balc          DECIMAL(16, 2) NOT NULL,
  balc_year     INTEGER        NOT NULL, -- the benefit year of the next two columns
  year_balc     DECIMAL(16, 2) NOT NULL, -- the balance at its start
  year_credited DECIMAL(16, 2) NOT NULL, -- the amount credited since then, without refunds
  UNIQUE (psn_cert_type, certno)
);

-- These persons are fictitious. The first three are those of "gateway core check --example".
INSERT INTO insured VALUES
  ('11000000000000000000000001', '01', '110101199003070011', '测试甲', '310', '1', 4084.00,
    EXTRACT(YEAR FROM CURRENT_DATE), 3000.00, 1084.00),
  ('11000000000000000000000002', '01', '110101198507150029', '测试乙', '310', '2', 120.50,
    EXTRACT(YEAR FROM CURRENT_DATE), 120.50, 0),
  ('11000000000000000000000003', '01', '110101201012120033', '测试丙', '390', '1', 0,
    EXTRACT(YEAR FROM CURRENT_DATE), 0, 0),
  ('11000000000000000000000004', '01', '110101198808080079', '买买提•吐尔逊', '310', '1', 800.00,
    EXTRACT(YEAR FROM CURRENT_DATE), 800.00, 0);
