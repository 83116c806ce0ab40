#!/usr/bin/env python3
"""A small core system that implements adapters/rest/openapi.yaml with Python's standard library.

  python3 core.py serve --accounts accounts.json --data DIR [--listen 127.0.0.1:8480]
  python3 core.py book --data DIR        prints balances and movements as JSON, even while the server runs

Use it as an example and for tests. docs/connect.md explains the five rules that it follows, and comments with "Rule"
mark where they are implemented. Every call is one SQLite transaction, so a call that got a response survives a crash.
一个用 Python 标准库实现接口契约的小型核心系统，供阅读与对照测试；五条规则见 docs/connect.zh-CN.md。
"""
import argparse
import hashlib
import hmac
import json
import re
import sqlite3
import ssl
import sys
import threading
import time
import unicodedata
from datetime import datetime, timedelta, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

BASE = "/gongji/v1/"
BEIJING = timezone(timedelta(hours=8))
BODY_MAX = 64 << 10  # bytes
CONNECTIONS_MAX = 200
REF_MAX = 64  # bytes
PAGE = 1000
SKEW_MAX = 300  # maximum age of a signature, in seconds

SCHEMA = """
CREATE TABLE IF NOT EXISTS accounts (
  account TEXT PRIMARY KEY, id_type TEXT, id_number TEXT, name TEXT, scheme TEXT, status TEXT,
  balance INTEGER CHECK (balance >= 0), held INTEGER CHECK (held BETWEEN 0 AND balance),
  year INTEGER, opening INTEGER, credited INTEGER, UNIQUE (id_type, id_number));
CREATE TABLE IF NOT EXISTS answers (kind TEXT, ref TEXT, content TEXT, answer TEXT, PRIMARY KEY (kind, ref));
CREATE TABLE IF NOT EXISTS holds (
  ref TEXT PRIMARY KEY, account TEXT, state TEXT, held INTEGER DEFAULT 0, captured INTEGER DEFAULT 0,
  refunded INTEGER DEFAULT 0, reason TEXT);
CREATE TABLE IF NOT EXISTS refunds (ref TEXT PRIMARY KEY, amount INTEGER);
CREATE TABLE IF NOT EXISTS premiums (account TEXT, purpose TEXT, year INTEGER, ref TEXT,
  PRIMARY KEY (account, purpose, year));
CREATE TABLE IF NOT EXISTS movements (
  id INTEGER PRIMARY KEY AUTOINCREMENT, account TEXT, seq INTEGER, time INTEGER, kind TEXT, ref TEXT,
  amount INTEGER, balance INTEGER, held INTEGER);
CREATE TABLE IF NOT EXISTS generation (history TEXT PRIMARY KEY, number INTEGER);
CREATE INDEX IF NOT EXISTS open_holds ON holds (ref) WHERE state = 'open';
CREATE INDEX IF NOT EXISTS movements_by_ref ON movements (ref);
CREATE INDEX IF NOT EXISTS movements_by_time ON movements (time, id);
CREATE INDEX IF NOT EXISTS movements_by_account ON movements (account, seq);
"""


class Refused(Exception):
    """A final rejection. For a late release or void, captured is the amount already captured or refunded."""

    def __init__(self, reason, captured=None):
        super().__init__(reason)
        self.reason, self.captured = reason, captured


def yuan(fen):
    return f"{fen // 100}.{fen % 100:02d}"


def fen(text, least=1):
    if not isinstance(text, str) or not re.fullmatch(r"(0|[1-9][0-9]{0,11})\.[0-9]{2}", text):
        raise Refused("invalid")
    amount = int(text.replace(".", ""))
    if amount < least:
        raise Refused("invalid")
    return amount


def name(text):
    if not isinstance(text, str) or not 1 <= len(text.encode()) <= REF_MAX:
        raise Refused("invalid")
    return text


def spelling(person):
    """Normalizes a name, so that 买买提•吐尔逊 equals 买买提·吐尔逊, and Ａnna equals ANNA."""
    plain = re.sub(r"[\s\ufe00-\ufe0f\U000e0100-\U000e01ef]", "", unicodedata.normalize("NFKC", person))
    return re.sub(r"[•・‧∙⋅.]", "·", plain).upper()


def moment(milliseconds):
    return datetime.fromtimestamp(milliseconds / 1000, BEIJING).isoformat(timespec="milliseconds")


def milliseconds(text):
    try:
        return int(datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp() * 1000)
    except (AttributeError, ValueError):
        raise Refused("invalid") from None


class Book:
    """Stores the accounts and the response to every reference."""

    def __init__(self, folder, has_holds=True):
        folder.mkdir(parents=True, exist_ok=True)
        self.db = sqlite3.connect(folder / "core.db", check_same_thread=False, isolation_level=None)
        self.db.row_factory = sqlite3.Row
        self.db.executescript("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;" + SCHEMA)
        self.lock, self.has_holds = threading.Lock(), has_holds
        self.changing = {"premiums/pay": self.pay_premium}
        self.asking = {"capabilities": self.capabilities, "person": self.person, "entries": self.entries,
                       "premiums/find": self.find_premium}
        if has_holds:
            self.changing |= {"hold": self.hold, "capture": self.capture, "release": self.release,
                              "refund": self.refund, "void": self.void}
            self.asking |= {"status": self.status, "holds/open": self.open_holds,
                            "generation/find": self.find_generation, "generation/raise": self.raise_generation}
        else:
            self.changing |= {"take": self.take, "give": self.give}
            self.asking["transfer"] = self.transfer

    def one(self, sql, *values):
        return self.db.execute(sql, values).fetchone()

    def open_accounts(self, path):
        """Creates the new accounts that a file lists. Existing accounts are not changed."""
        listed = json.loads(path.read_text(encoding="utf-8-sig"))["accounts"]
        with self.lock, self.db:
            self.db.execute("BEGIN IMMEDIATE")
            self.at = self.now()
            for a in listed:
                if self.one("SELECT 1 FROM accounts WHERE id_type = ? AND id_number = ?", a["id_type"], a["id_number"]):
                    continue
                count = self.one("SELECT count(*) FROM accounts")[0]
                balance = fen(a["balance"], 0)
                account = a.get("account", f"A-{count + 1:06d}")
                year = a.get("year", self.year())
                opening = fen(a.get("opening", a["balance"]), 0)
                self.db.execute("INSERT INTO accounts VALUES (?, ?, ?, ?, ?, ?, 0, 0, ?, ?, ?)", (
                    account, *(a[k] for k in ("id_type", "id_number", "name", "scheme", "status")), year, opening,
                    max(0, balance - opening)))
                if balance > 0:
                    self.move(account, "credit", "opening", balance)
            return self.one("SELECT count(*) FROM accounts")[0]

    def now(self):
        """Returns the time in milliseconds. It never decreases, so that a day's movements stay in order."""
        last = self.one("SELECT time FROM movements ORDER BY id DESC LIMIT 1")
        return max(int(time.time() * 1000), last[0] if last else 0)

    def year(self):
        return datetime.fromtimestamp(self.at / 1000, BEIJING).year

    def answer(self, call, q):
        """Executes one call in one transaction, or returns the stored response for a retry."""
        with self.lock:
            self.db.execute("BEGIN IMMEDIATE")
            try:
                self.at = self.now()
                said = self.change(call, q) if call in self.changing else self.ask(call, q)
                self.db.execute("COMMIT")
                return said
            except BaseException:
                self.db.execute("ROLLBACK")
                raise

    def ask(self, call, q):
        said = {"ref": q["ref"]} if "ref" in q else {}
        try:
            return {"result": "done", **said, **self.asking[call](q)}
        except Refused as no:
            return {"result": "refused", **said, "reason": no.reason}

    def change(self, call, q):
        said = {"ref": q["ref"]} if isinstance(q.get("ref"), str) else {}
        try:
            ref, not_after = name(q.get("ref")), milliseconds(q["not_after"]) if "not_after" in q else None
            # not_after is not part of the content, because a retry may have a different value.
            content = json.dumps({k: v for k, v in q.items() if k != "not_after"}, sort_keys=True)
            content = hashlib.sha256(content.encode()).hexdigest()
            first = self.one("SELECT content, answer FROM answers WHERE kind = ? AND ref = ?", call, ref)
            if first:  # Rule 1: the same reference always gets the same response.
                if first["content"] != content:
                    raise Refused("conflict")
                return json.loads(first["answer"])
            done = {"result": "done", **said}
            try:
                if not_after is not None and self.at > not_after:
                    raise Refused("late")
                done |= self.changing[call](ref, q) or {}
            except Refused as no:
                if no.reason == "invalid":
                    raise
                done = {"result": "refused", **said, "reason": no.reason}
                if no.captured is not None:
                    done["captured"] = yuan(no.captured)
                if call == "hold":
                    self.db.execute("INSERT OR IGNORE INTO holds (ref, state, reason) VALUES (?, 'refused', ?)",
                                    (ref, no.reason))
            # Rules 1 and 4: rejections are stored too, and no response is ever deleted.
            self.db.execute("INSERT INTO answers VALUES (?, ?, ?, ?)", (call, ref, content, json.dumps(done)))
            return done
        except Refused as no:  # Not stored: an invalid or conflicting request fails again on a retry.
            return {"result": "refused", **said, "reason": no.reason}

    def move(self, account, kind, ref, amount):
        """Changes one account and records the movement."""
        balance = {"capture": -amount, "take": -amount, "refund": amount, "credit": amount, "give": amount}.get(kind, 0)
        held = {"hold": amount, "capture": -amount, "release": -amount}.get(kind, 0)
        self.begin_year(account)
        self.db.execute("UPDATE accounts SET balance = balance + ?, held = held + ? WHERE account = ?",
                        (balance, held, account))
        self.db.execute(
            "INSERT INTO movements (account, seq, time, kind, ref, amount, balance, held) SELECT account, "
            "(SELECT count(*) + 1 FROM movements m WHERE m.account = a.account), ?, ?, ?, ?, balance, held "
            "FROM accounts a WHERE account = ?", (self.at, kind, ref, amount, account))

    def begin_year(self, account):
        self.db.execute("UPDATE accounts SET year = ?, opening = balance, credited = 0 WHERE account = ? AND year < ?",
                        (self.year(), account, self.year()))

    def find(self, q):
        p = q.get("person")
        if not isinstance(p, dict) or not all(isinstance(p.get(k), str) for k in ("id_type", "id_number", "name")):
            raise Refused("invalid")
        a = self.one("SELECT * FROM accounts WHERE id_type = ? AND id_number = ?", p["id_type"], p["id_number"])
        if not a:
            raise Refused("unknown_person")
        if spelling(a["name"]) != spelling(p["name"]):
            raise Refused("identity")
        return a

    def capabilities(self, _):
        return {"contract": 1, "native_holds": self.has_holds, "remembers_refusals": True,
                "release_is_final": self.has_holds, "premiums": True, "open_holds": self.has_holds,
                "generations": self.has_holds}

    def person(self, q):
        self.begin_year(self.find(q)["account"])
        a = self.find(q)
        return {"account": a["account"], "scheme": a["scheme"], "status": a["status"], "balance": yuan(a["balance"]),
                "held": yuan(a["held"]), "year": a["year"], "opening": yuan(a["opening"]), "provisional": False,
                "credited": yuan(a["credited"])}

    def hold(self, ref, q):
        amount, floor = fen(q.get("amount")), fen(q.get("floor"), 0)
        if self.one("SELECT 1 FROM holds WHERE ref = ?", ref):  # Rule 2: a release arrived first.
            raise Refused("released")
        a = self.find(q)
        free = a["balance"] - a["held"] - floor
        if a["scheme"] != "310":
            raise Refused("scheme")
        if a["status"] != "1":
            raise Refused("insured_status")
        if free < 1:
            raise Refused("balance")
        held = min(amount, free)
        # Rule 5: a hold never expires.
        self.db.execute("INSERT INTO holds (ref, account, state, held) VALUES (?, ?, 'open', ?)",
                        (ref, a["account"], held))
        self.move(a["account"], "hold", ref, held)
        return {"held": yuan(held)}

    def held(self, q):
        h = self.one("SELECT * FROM holds WHERE ref = ?", name(q.get("hold")))
        if not h or h["state"] == "refused":
            raise Refused("not_held")
        return h

    def capture(self, _, q):
        amount, h = fen(q.get("amount")), self.held(q)
        if h["state"] == "released":
            raise Refused("released")
        if amount > h["held"]:
            raise Refused("above")
        if h["state"] == "captured":
            if amount != h["captured"]:
                raise Refused("conflict")
            return
        self.db.execute("UPDATE holds SET state = 'captured', captured = ? WHERE ref = ?", (amount, h["ref"]))
        self.move(h["account"], "capture", h["ref"], amount)
        if h["held"] > amount:  # Rule 3: the remainder is released in the same transaction.
            self.move(h["account"], "release", h["ref"], h["held"] - amount)

    def release(self, _, q):
        ref = name(q.get("hold"))
        h = self.one("SELECT * FROM holds WHERE ref = ?", ref)
        if not h:  # Rule 2: this row causes a hold that arrives later to be rejected.
            self.db.execute("INSERT INTO holds (ref, state) VALUES (?, 'released')", (ref,))
        elif h["state"] == "captured":
            raise Refused("captured", h["captured"])
        elif h["state"] == "open":
            self.db.execute("UPDATE holds SET state = 'released' WHERE ref = ?", (ref,))
            self.move(h["account"], "release", ref, h["held"])

    def refund(self, ref, q):
        amount = fen(q.get("amount"))
        if self.one("SELECT 1 FROM refunds WHERE ref = ? AND amount = 0", ref):  # Rule 2: a void arrived first.
            raise Refused("released")
        h = self.held(q)
        if h["state"] == "released":
            raise Refused("released")
        if amount > h["captured"] - h["refunded"]:
            raise Refused("above")
        if self.one("SELECT status FROM accounts WHERE account = ?", h["account"])[0] == "4":
            raise Refused("account_closed")
        self.db.execute("UPDATE holds SET refunded = refunded + ? WHERE ref = ?", (amount, h["ref"]))
        self.db.execute("INSERT INTO refunds VALUES (?, ?)", (ref, amount))
        self.move(h["account"], "refund", ref, amount)

    def void(self, _, q):
        ref = name(q.get("refund"))
        refund = self.one("SELECT amount FROM refunds WHERE ref = ?", ref)
        if refund and refund[0] > 0:
            raise Refused("captured", refund[0])
        self.db.execute("INSERT OR IGNORE INTO refunds VALUES (?, 0)", (ref,))

    def status(self, q):
        h = self.one("SELECT * FROM holds WHERE ref = ?", name(q.get("ref")))
        if not h:
            return {"state": "none"}
        said = {"state": h["state"], "held": yuan(h["held"]), "captured": yuan(h["captured"]),
                "refunded": yuan(h["refunded"])}
        return said | ({"reason": h["reason"]} if h["reason"] else {})

    def entries(self, q):
        start = milliseconds(f"{q.get('day')}T00:00:00+08:00")
        cursor = q.get("cursor", "") or "0"
        if not isinstance(cursor, str) or not re.fullmatch("[0-9]{1,18}", cursor):
            raise Refused("invalid")
        rows = self.db.execute("SELECT * FROM movements WHERE time >= ? AND time < ? AND id > ? ORDER BY id LIMIT ?",
                               (start, start + 86_400_000, int(cursor), PAGE)).fetchall()
        return {"entries": [movement(m) for m in rows], "next": str(rows[-1]["id"]) if len(rows) == PAGE else ""}

    def open_holds(self, q):
        cursor = q.get("cursor", "")
        if not isinstance(cursor, str):
            raise Refused("invalid")
        rows = self.db.execute("SELECT h.ref, h.held, m.time FROM holds h JOIN movements m USING (ref) WHERE "
                               "h.state = 'open' AND m.kind = 'hold' AND h.ref > ? ORDER BY h.ref LIMIT ?",
                               (cursor, PAGE)).fetchall()
        return {"holds": [{"ref": h["ref"], "held": yuan(h["held"]), "time": moment(h["time"])} for h in rows],
                "next": rows[-1]["ref"] if len(rows) == PAGE else ""}

    def find_generation(self, _):
        return dict(self.one("SELECT history, number FROM generation") or {"history": "", "number": 0})

    def raise_generation(self, q):
        """Keeps the first history and the highest number. It has no reference, because a retry changes nothing."""
        history, number, known = name(q.get("history")), q.get("number"), self.find_generation(q)
        if type(number) is not int or not 0 <= number < 1 << 53:
            raise Refused("invalid")
        if known["history"] not in ("", history):
            raise Refused("conflict")
        self.db.execute("INSERT OR REPLACE INTO generation VALUES (?, ?)", (history, max(number, known["number"])))
        return {}

    def premium(self, q):
        purpose, year = q.get("purpose"), q.get("year")
        if purpose not in ("resident_premium", "ltc_premium") or type(year) is not int or not 1900 <= year <= 9999:
            raise Refused("invalid")
        return purpose, year

    def find_premium(self, q):
        purpose, year = self.premium(q)
        found = self.one("SELECT 1 FROM premiums WHERE account = ? AND purpose = ? AND year = ?",
                         self.find(q)["account"], purpose, year)
        return {"paid": found is not None}

    def pay_premium(self, ref, q):
        purpose, year = self.premium(q)
        fen(q.get("amount"))
        a = self.find(q)
        if self.find_premium(q)["paid"]:
            raise Refused("premium_paid")
        if a["status"] != "1":
            raise Refused("insured_status")
        if purpose == "resident_premium" and a["scheme"] != "390":
            raise Refused("scheme")
        self.db.execute("INSERT INTO premiums VALUES (?, ?, ?, ?)", (a["account"], purpose, year, ref))

    def transferring(self, q):
        amount = fen(q.get("amount"))
        a = self.one("SELECT * FROM accounts WHERE account = ?", name(q.get("account")))
        if not a:
            raise Refused("unknown_person")
        if a["status"] == "4":
            raise Refused("account_closed")
        return amount, a

    def take(self, ref, q):
        amount, a = self.transferring(q)
        if a["status"] != "1":
            raise Refused("insured_status")
        if amount > a["balance"]:
            raise Refused("balance")
        self.move(a["account"], "take", ref, amount)

    def give(self, ref, q):
        amount, a = self.transferring(q)
        self.move(a["account"], "give", ref, amount)

    def transfer(self, q):
        if q.get("direction") not in ("take", "give"):
            raise Refused("invalid")
        first = self.one("SELECT answer FROM answers WHERE kind = ? AND ref = ?", q["direction"], name(q.get("ref")))
        return {"state": json.loads(first[0])["result"] if first else "none"}

    def print(self):
        """Prints the balances and movements, without personal data."""
        accounts = [{"account": a["account"], "balance": yuan(a["balance"]), "held": yuan(a["held"]),
                     "year": a["year"], "opening": yuan(a["opening"])}
                    for a in self.db.execute("SELECT * FROM accounts ORDER BY account")]
        movements = [{"account": m["account"], **movement(m)}
                     for m in self.db.execute("SELECT * FROM movements ORDER BY id")]
        print(json.dumps({"accounts": accounts, "movements": movements}, indent=1))


def movement(m):
    return {"seq": m["seq"], "time": moment(m["time"]), "kind": m["kind"], "ref": m["ref"],
            "amount": yuan(m["amount"]), "balance": yuan(m["balance"]), "held": yuan(m["held"])}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    timeout = 60  # seconds until an idle connection is closed
    wbufsize = -1  # send the headers and the body together
    book, token = None, None

    def do_POST(self):
        length = self.headers.get("Content-Length", "")
        if not length.isdigit() or int(length) > BODY_MAX:
            self.close_connection = True
            return self.say(413, {"error": f"a body of at most {BODY_MAX} bytes, with its length, is needed"})
        body = self.rfile.read(int(length))
        if self.token and not self.signed():
            return self.say(401, {"error": "the x-tif- headers are missing, old or wrong"})
        call = self.path.removeprefix(BASE)
        if not self.path.startswith(BASE) or call not in self.book.asking | self.book.changing:
            return self.say(404, {"error": "no such call"})
        try:
            q = json.loads(body)
        except ValueError:
            q = None
        if not isinstance(q, dict):
            return self.say(400, {"error": "the body must be a JSON object in UTF-8"})
        self.say(200, self.book.answer(call, q))

    def signed(self):
        stamp, nonce = self.headers.get("x-tif-timestamp", ""), self.headers.get("x-tif-nonce", "")
        if not stamp.isdigit() or abs(time.time() - int(stamp)) > SKEW_MAX:
            return False
        want = hashlib.sha256(f"{stamp}{self.token}{nonce}{stamp}".encode()).hexdigest()
        return hmac.compare_digest(want, self.headers.get("x-tif-signature", ""))

    def say(self, status, document):
        body = json.dumps(document, ensure_ascii=False).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):  # URLs contain no personal data, but a line for each call is too much output
        pass


class Server(ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 128
    free = threading.BoundedSemaphore(CONNECTIONS_MAX)

    def process_request(self, request, address):
        if self.free.acquire(blocking=False):
            return super().process_request(request, address)
        self.shutdown_request(request)

    def handle_error(self, request, address):
        print(f"core.py: a connection of {address[0]} failed: {sys.exc_info()[0].__name__}", file=sys.stderr, flush=True)

    def process_request_thread(self, request, address):
        try:
            super().process_request_thread(request, address)
        finally:
            self.free.release()


def serve(o):
    Handler.book = Book(o.data, not o.without_holds)
    Handler.token = o.tif_token_file.read_text().strip() if o.tif_token_file else None
    count = Handler.book.open_accounts(o.accounts)
    host, _, port = o.listen.rpartition(":")
    server = Server((host, int(port)), Handler)
    if o.cert:
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=o.client_ca)
        context.verify_mode = ssl.CERT_REQUIRED  # mutual TLS: client_ca must have issued the certificate
        context.load_cert_chain(o.cert, o.key)
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    scheme = "https" if o.cert else "http"
    print(f"{count} accounts; listening on {scheme}://{host}:{server.server_port}{BASE.rstrip('/')}", flush=True)
    server.serve_forever()


def main():
    parser = argparse.ArgumentParser(description="A small core system behind a Gongji Gateway. 共济网关核心系统示例。")
    commands = parser.add_subparsers(required=True)
    run = commands.add_parser("serve", help="serve requests from the gateway / 启动服务")
    run.add_argument("--accounts", type=Path, required=True, help="JSON file of accounts, see accounts.json")
    run.add_argument("--data", type=Path, required=True, help="data folder, created if it does not exist")
    run.add_argument("--listen", default="127.0.0.1:8480", help="address to listen on (port 0 selects a free port)")
    run.add_argument("--without-holds", action="store_true", help="provide take and give instead of holds")
    run.add_argument("--tif-token-file", type=Path, help="accept only calls signed with this token (x-tif- headers)")
    for option in ("--cert", "--key", "--client-ca"):
        run.add_argument(option, help="PEM file for mutual TLS (all three options are needed)")
    run.set_defaults(do=serve)
    book = commands.add_parser("book", help="print balances and movements as JSON / 输出账本")
    book.add_argument("--data", type=Path, required=True)
    book.set_defaults(do=lambda o: Book(o.data).print())
    o = parser.parse_args()
    if o.do is serve and len({bool(o.cert), bool(o.key), bool(o.client_ca)}) > 1:
        parser.error("--cert, --key and --client-ca belong together")
    o.do(o)


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        pass
    except (OSError, ValueError, KeyError, sqlite3.Error, Refused) as why:
        sys.exit(f"core.py: {type(why).__name__}: {why}")
