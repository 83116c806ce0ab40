import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsParameters;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.MessageDigest;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.zip.CRC32;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

/**
 * A small core system that implements adapters/rest/openapi.yaml using only the JDK (17 or later).
 *
 * <pre>
 *   java Core.java serve --accounts accounts.json --data DIR [--listen 127.0.0.1:8480]
 *   java Core.java book --data DIR        prints balances and movements as JSON, even while the server runs
 * </pre>
 *
 * The testnet runs it, because it needs no database and no library. For your own system, copy ../jdbc instead.
 * The data is stored in a journal. Each call that changes something is written as one line with a checksum, and is on
 * disk before the response is sent. The journal is replayed at startup.
 * 测试网使用的小型核心系统，仅依赖 JDK。开发自己的系统时，请参考 ../jdbc。
 */
public final class Core {
    static final String BASE = "/gongji/v1/";
    static final ZoneOffset BEIJING = ZoneOffset.ofHours(8);
    static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("yyyy-MM-dd'T'HH:mm:ss.SSSxxx");
    static final int BODY_MAX = 64 << 10, REF_MAX = 64, PAGE = 1000, THREADS = 64, SKEW_MAX = 300;

    /** A final rejection. For a late release or void, captured is the amount already captured or refunded. */
    static final class Refused extends RuntimeException {
        private static final long serialVersionUID = 1;
        final long captured;

        Refused(String reason, long captured) {
            super(reason, null, false, false);
            this.captured = captured;
        }

        Refused(String reason) { this(reason, 0); }
    }

    static final class Account {
        String name, idNumber, person, scheme, status;
        long balance, held, opening, credited, movements;
        int year;
    }

    static final class Hold {
        Account account;
        String state, reason;
        long held, captured, refunded, placed;
    }

    record Answer(Map<String, Object> content, Map<String, Object> said) {}

    record Movement(String account, long time, Map<String, Object> said) {}

    interface Act { Map<String, Object> of(Map<String, Object> q); }

    /** Stores the accounts and the response to every reference. */
    static final class Book {
        final Map<String, Account> byPerson = new HashMap<>(), byName = new LinkedHashMap<>();
        final Map<String, Answer> answers = new HashMap<>();
        final Map<String, Hold> holds = new HashMap<>();
        final Map<String, Long> refunds = new HashMap<>(); // 0 means that the refund was voided
        final Set<String> premiums = new HashSet<>();
        final List<Movement> movements = new ArrayList<>();
        final Map<String, Act> changing = new HashMap<>(), asking = new HashMap<>();
        final Journal journal;
        final boolean hasHolds;
        String history = ""; // the history ID of the gateway's region, stored with its highest generation
        long generation;
        long at; // the time of the current call in milliseconds, which never decreases

        Book(Path folder, boolean hasHolds, boolean toRead) throws IOException {
            this.hasHolds = hasHolds;
            asking.putAll(Map.of("capabilities", this::capabilities, "person", this::person, "entries", this::entries,
                "premiums/find", this::findPremium, "status", this::status, "transfer", this::transfer,
                "holds/open", this::openHolds, "generation/find", q -> map("history", history, "number", generation),
                "generation/raise", this::raiseGeneration));
            changing.putAll(Map.of("hold", this::hold, "capture", this::capture, "release", this::release, "refund",
                this::refund, "void", this::makeVoid, "take", this::take, "give", this::give, "premiums/pay",
                this::payPremium, "open", this::open));
            journal = new Journal(folder, toRead);
            for (Map<String, Object> line : journal.read()) {
                at = (Long) line.get("at");
                carryOut((String) line.get("call"), object(line.get("body")));
            }
        }

        boolean offers(String call) {
            if (Set.of("hold", "capture", "release", "refund", "void", "status").contains(call)) return hasHolds;
            if (Set.of("holds/open", "generation/find", "generation/raise").contains(call)) return hasHolds;
            if (Set.of("take", "give", "transfer").contains(call)) return !hasHolds;
            return !call.equals("open") && (asking.containsKey(call) || changing.containsKey(call));
        }

        /** Executes one call or returns its stored response. All data that it used is on disk when it returns. */
        Map<String, Object> answer(String call, Map<String, Object> q) throws IOException {
            Map<String, Object> said;
            long end;
            synchronized (this) {
                at = Math.max(at, now());
                List<?> before = List.of(answers.size(), history, generation);
                said = carryOut(call, q);
                boolean changed = !before.equals(List.of(answers.size(), history, generation));
                if (changed) journal.write(map("at", at, "call", call, "body", q));
                end = journal.written;
            }
            journal.sync(end);
            return said;
        }

        Map<String, Object> carryOut(String call, Map<String, Object> q) {
            return changing.containsKey(call) ? change(call, q) : ask(call, q);
        }

        Map<String, Object> ask(String call, Map<String, Object> q) {
            Map<String, Object> head = q.get("ref") instanceof String ref ? map("ref", ref) : map();
            try {
                return with(map("result", "done"), head, asking.get(call).of(q));
            } catch (Refused no) {
                return with(map("result", "refused"), head, map("reason", no.getMessage()));
            }
        }

        Map<String, Object> change(String call, Map<String, Object> q) {
            Map<String, Object> head = q.get("ref") instanceof String ref ? map("ref", ref) : map();
            try {
                String key = call + " " + name(q, "ref");
                Map<String, Object> content = new HashMap<>(q);
                Object notAfter = content.remove("not_after"); // not compared, because a retry may change it
                Answer first = answers.get(key);
                if (first != null) { // Rule 1: the same reference always gets the same response.
                    if (!first.content.equals(content)) throw new Refused("conflict");
                    return first.said;
                }
                Map<String, Object> said;
                long latest = notAfter == null ? Long.MAX_VALUE : milliseconds(notAfter);
                try {
                    if (at > latest) throw new Refused("late");
                    said = with(map("result", "done"), head, changing.get(call).of(q));
                } catch (Refused no) {
                    if (no.getMessage().equals("invalid")) throw no;
                    said = with(map("result", "refused"), head, map("reason", no.getMessage()));
                    if (no.captured > 0) said.put("captured", yuan(no.captured));
                    if (call.equals("hold") && !holds.containsKey(q.get("ref"))) {
                        Hold refused = new Hold();
                        refused.state = "refused";
                        refused.reason = no.getMessage();
                        holds.put((String) q.get("ref"), refused);
                    }
                }
                answers.put(key, new Answer(content, said)); // Rules 1 and 4: keep every response forever.
                return said;
            } catch (Refused no) { // Not stored: an invalid or conflicting request fails again on a retry.
                return with(map("result", "refused"), head, map("reason", no.getMessage()));
            }
        }

        /** Creates an account from the accounts file. From then on, the account is stored in the journal. */
        Map<String, Object> open(Map<String, Object> q) {
            Account a = new Account();
            a.idNumber = q.get("id_type") + " " + q.get("id_number");
            a.person = (String) q.get("name");
            a.scheme = (String) q.get("scheme");
            a.status = (String) q.get("status");
            a.name = (String) q.getOrDefault("account", "A-%06d".formatted(byName.size() + 1));
            long balance = fen(q.get("balance"), 0);
            a.opening = q.containsKey("opening") ? fen(q.get("opening"), 0) : balance;
            a.year = q.get("year") instanceof Long year ? year.intValue() : year();
            a.credited = Math.max(0, balance - a.opening);
            byPerson.put(a.idNumber, a);
            byName.put(a.name, a);
            if (balance > 0) move(a, "credit", "opening", balance);
            return map();
        }

        int openAll(Path file) throws IOException {
            for (Object listed : (List<?>) object(new Json(Files.readString(file)).read()).get("accounts")) {
                Map<String, Object> a = new LinkedHashMap<>(object(listed));
                String person = a.get("id_type") + " " + a.get("id_number");
                if (byPerson.containsKey(person)) continue; // an existing account is not changed
                a.put("ref", "opening-" + (byName.size() + 1));
                if (!"done".equals(answer("open", a).get("result"))) throw new IOException(a.get("ref") + " is wrong");
            }
            return byName.size();
        }

        int year() { return Instant.ofEpochMilli(at).atOffset(BEIJING).getYear(); }

        /** Changes one account and records the movement. */
        void move(Account a, String kind, String ref, long amount) {
            beginYear(a);
            if (Set.of("refund", "credit", "give").contains(kind)) a.balance += amount;
            if (Set.of("capture", "take").contains(kind)) a.balance -= amount;
            if (kind.equals("hold")) a.held += amount;
            if (Set.of("capture", "release").contains(kind)) a.held -= amount;
            movements.add(new Movement(a.name, at, map("seq", ++a.movements, "time", moment(at), "kind", kind,
                "ref", ref, "amount", yuan(amount), "balance", yuan(a.balance), "held", yuan(a.held))));
        }

        void beginYear(Account a) {
            if (a.year >= year()) return;
            a.year = year();
            a.opening = a.balance;
            a.credited = 0;
        }

        Account find(Map<String, Object> q) {
            if (!(q.get("person") instanceof Map<?, ?> p) || !(p.get("id_type") instanceof String type)
                || !(p.get("id_number") instanceof String number) || !(p.get("name") instanceof String person)) {
                throw new Refused("invalid");
            }
            Account a = byPerson.get(type + " " + number);
            if (a == null) throw new Refused("unknown_person");
            if (!spelling(a.person).equals(spelling(person))) throw new Refused("identity");
            return a;
        }

        Map<String, Object> capabilities(Map<String, Object> q) {
            return map("contract", 1L, "native_holds", hasHolds, "remembers_refusals", true,
                "release_is_final", hasHolds, "premiums", true, "open_holds", hasHolds, "generations", hasHolds);
        }

        Map<String, Object> openHolds(Map<String, Object> q) {
            if (!(q.getOrDefault("cursor", "") instanceof String cursor)) throw new Refused("invalid");
            List<Map<String, Object>> page = holds.entrySet().stream()
                .filter(h -> "open".equals(h.getValue().state) && h.getKey().compareTo(cursor) > 0)
                .sorted(Map.Entry.comparingByKey()).limit(PAGE)
                .map(h -> map("ref", h.getKey(), "held", yuan(h.getValue().held), "time", moment(h.getValue().placed)))
                .toList();
            return map("holds", page, "next", page.size() == PAGE ? page.get(PAGE - 1).get("ref") : "");
        }

        /** Keeps the first history and the highest number. It has no reference, because a retry changes nothing. */
        Map<String, Object> raiseGeneration(Map<String, Object> q) {
            String given = name(q, "history");
            if (!(q.get("number") instanceof Long number) || number < 0 || number >= 1L << 53) {
                throw new Refused("invalid");
            }
            if (!history.isEmpty() && !history.equals(given)) throw new Refused("conflict");
            history = given;
            generation = Math.max(generation, number);
            return map();
        }

        Map<String, Object> person(Map<String, Object> q) {
            Account a = find(q);
            beginYear(a);
            return map("account", a.name, "scheme", a.scheme, "status", a.status, "balance", yuan(a.balance), "held",
                yuan(a.held), "year", (long) a.year, "opening", yuan(a.opening), "credited", yuan(a.credited));
        }

        Map<String, Object> hold(Map<String, Object> q) {
            long amount = fen(q.get("amount"), 1), floor = fen(q.get("floor"), 0);
            if (holds.containsKey(q.get("ref"))) throw new Refused("released"); // Rule 2: a release arrived first.
            Account a = find(q);
            if (!a.scheme.equals("310")) throw new Refused("scheme");
            if (!a.status.equals("1")) throw new Refused("insured_status");
            Hold h = new Hold();
            h.account = a;
            h.placed = at;
            h.state = "open"; // Rule 5: a hold never expires.
            h.held = Math.min(amount, a.balance - a.held - floor);
            if (h.held < 1) throw new Refused("balance");
            holds.put((String) q.get("ref"), h);
            move(a, "hold", (String) q.get("ref"), h.held);
            return map("held", yuan(h.held));
        }

        Hold held(Map<String, Object> q) {
            Hold h = holds.get(name(q, "hold"));
            if (h == null || h.state.equals("refused")) throw new Refused("not_held");
            if (h.state.equals("released")) throw new Refused("released");
            return h;
        }

        Map<String, Object> capture(Map<String, Object> q) {
            long amount = fen(q.get("amount"), 1);
            Hold h = held(q);
            if (amount > h.held) throw new Refused("above");
            if (h.state.equals("captured") && amount != h.captured) throw new Refused("conflict");
            if (h.state.equals("captured")) return map();
            h.state = "captured";
            h.captured = amount;
            move(h.account, "capture", (String) q.get("hold"), amount);
            if (h.held > amount) move(h.account, "release", (String) q.get("hold"), h.held - amount); // Rule 3
            return map();
        }

        Map<String, Object> release(Map<String, Object> q) {
            String ref = name(q, "hold");
            Hold h = holds.computeIfAbsent(ref, unseen -> new Hold());
            if ("captured".equals(h.state)) throw new Refused("captured", h.captured);
            if ("open".equals(h.state)) move(h.account, "release", ref, h.held);
            // Rule 2: record the release even for an unknown hold, so that the hold is rejected if it arrives later.
            if (!"refused".equals(h.state)) h.state = "released";
            return map();
        }

        Map<String, Object> refund(Map<String, Object> q) {
            long amount = fen(q.get("amount"), 1);
            String ref = (String) q.get("ref");
            if (refunds.containsKey(ref)) throw new Refused("released"); // Rule 2: a void arrived first.
            Hold h = held(q);
            if (amount > h.captured - h.refunded) throw new Refused("above");
            if (h.account.status.equals("4")) throw new Refused("account_closed");
            h.refunded += amount;
            refunds.put(ref, amount);
            move(h.account, "refund", ref, amount);
            return map();
        }

        Map<String, Object> makeVoid(Map<String, Object> q) {
            long refunded = refunds.computeIfAbsent(name(q, "refund"), unseen -> 0L);
            if (refunded > 0) throw new Refused("captured", refunded);
            return map();
        }

        Map<String, Object> status(Map<String, Object> q) {
            Hold h = holds.get(name(q, "ref"));
            if (h == null) return map("state", "none");
            Map<String, Object> said = map("state", h.state, "held", yuan(h.held), "captured", yuan(h.captured),
                "refunded", yuan(h.refunded));
            if (h.reason != null) said.put("reason", h.reason);
            return said;
        }

        Map<String, Object> entries(Map<String, Object> q) {
            long start = milliseconds(q.get("day") + "T00:00:00+08:00"), end = start + 86_400_000;
            if (!(q.getOrDefault("cursor", "") instanceof String cursor) || !cursor.matches("[0-9]{0,9}")) {
                throw new Refused("invalid");
            }
            List<Object> page = new ArrayList<>();
            int i = cursor.isEmpty() ? 0 : Integer.parseInt(cursor);
            for (; i < movements.size() && page.size() < PAGE && movements.get(i).time < end; i++) {
                if (movements.get(i).time >= start) page.add(movements.get(i).said);
            }
            return map("entries", page, "next", page.size() == PAGE ? "" + i : "");
        }

        String premium(Map<String, Object> q) {
            if (!Set.of("resident_premium", "ltc_premium").contains(String.valueOf(q.get("purpose")))
                || !(q.get("year") instanceof Long year) || year < 1900 || year > 9999) throw new Refused("invalid");
            return find(q).name + " " + q.get("purpose") + " " + year;
        }

        Map<String, Object> findPremium(Map<String, Object> q) { return map("paid", premiums.contains(premium(q))); }

        Map<String, Object> payPremium(Map<String, Object> q) {
            fen(q.get("amount"), 1);
            String premium = premium(q);
            if (premiums.contains(premium)) throw new Refused("premium_paid");
            if (!find(q).status.equals("1")) throw new Refused("insured_status");
            if (q.get("purpose").equals("resident_premium") && !find(q).scheme.equals("390")) {
                throw new Refused("scheme");
            }
            premiums.add(premium);
            return map();
        }

        Map<String, Object> transfer(Map<String, Object> q, String kind) {
            long amount = fen(q.get("amount"), 1);
            Account a = byName.get(name(q, "account"));
            if (a == null) throw new Refused("unknown_person");
            if (a.status.equals("4")) throw new Refused("account_closed");
            if (kind.equals("take") && !a.status.equals("1")) throw new Refused("insured_status");
            if (kind.equals("take") && amount > a.balance) throw new Refused("balance");
            move(a, kind, (String) q.get("ref"), amount);
            return map();
        }

        Map<String, Object> take(Map<String, Object> q) { return transfer(q, "take"); }

        Map<String, Object> give(Map<String, Object> q) { return transfer(q, "give"); }

        Map<String, Object> transfer(Map<String, Object> q) {
            if (!Set.of("take", "give").contains(String.valueOf(q.get("direction")))) throw new Refused("invalid");
            Answer first = answers.get(q.get("direction") + " " + name(q, "ref"));
            return map("state", first == null ? "none" : first.said.get("result"));
        }

        /** Returns the balances and movements, without personal data. */
        Map<String, Object> print() {
            List<Object> accounts = new ArrayList<>(), all = new ArrayList<>();
            byName.values().forEach(a ->
                accounts.add(map("account", a.name, "balance", yuan(a.balance), "held", yuan(a.held),
                    "year", (long) a.year, "opening", yuan(a.opening))));
            movements.forEach(m -> all.add(with(map("account", m.account), m.said)));
            return map("accounts", accounts, "movements", all);
        }
    }

    /** A file in which each line begins with its checksum. */
    static final class Journal {
        final FileChannel file;
        final Path path;
        final Object disk = new Object();
        volatile long written;
        long synced;

        Journal(Path folder, boolean toRead) throws IOException {
            path = Files.createDirectories(folder).resolve("journal");
            file = toRead ? null : FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            if (file != null && file.tryLock() == null) throw new IOException(path + " is in use by another process");
        }

        /** Reads all lines. An incomplete last line from a crash is removed, because its call got no response. */
        List<Map<String, Object>> read() throws IOException {
            List<Map<String, Object>> lines = new ArrayList<>();
            String text = Files.exists(path) ? Files.readString(path, ISO_8859_1) : "";
            int from = 0;
            for (int to; (to = text.indexOf('\n', from)) >= 0; from = to + 1) {
                byte[] line = text.substring(from, to).getBytes(ISO_8859_1);
                if (line.length < 9 || !new String(line, 0, 8, UTF_8).equals(sum(line, 9))) {
                    throw new IOException(path + " is damaged at byte " + from + ": restore it from a copy");
                }
                lines.add(object(new Json(new String(line, 9, line.length - 9, UTF_8)).read()));
            }
            if (file != null) file.truncate(from).position(from);
            written = from;
            return lines;
        }

        static String sum(byte[] line, int from) {
            CRC32 crc = new CRC32();
            crc.update(line, from, line.length - from);
            return "%08x".formatted(crc.getValue());
        }

        void write(Map<String, Object> line) {
            byte[] text = ("         " + Json.write(line) + "\n").getBytes(UTF_8);
            byte[] body = Arrays.copyOf(text, text.length - 1);
            System.arraycopy(sum(body, 9).getBytes(UTF_8), 0, text, 0, 8);
            try {
                for (ByteBuffer rest = ByteBuffer.wrap(text); rest.hasRemaining(); ) file.write(rest);
            } catch (IOException why) {
                stop(why);
            }
            written += text.length;
        }

        /** Returns when all data up to end is on disk. Concurrent calls share one sync. */
        void sync(long end) {
            synchronized (disk) {
                if (synced >= end) return;
                long all = written;
                try {
                    file.force(false);
                } catch (IOException why) {
                    stop(why);
                }
                synced = all;
            }
        }

        /** The state in memory is ahead of the disk, so the server must not send any more responses. */
        void stop(IOException why) {
            System.err.println("Core: " + path + ": " + why.getMessage());
            Runtime.getRuntime().halt(1);
        }
    }

    /** Reads and writes JSON: objects as Map, arrays as List, whole numbers as Long. */
    static final class Json {
        final String text;
        int i, depth;

        Json(String text) { this.text = text.startsWith("\ufeff") ? text.substring(1) : text; }

        Object read() {
            Object value = value();
            if (peek() != 0) throw wrong();
            return value;
        }

        IllegalArgumentException wrong() { return new IllegalArgumentException("no JSON at character " + i); }

        char peek() {
            while (i < text.length() && " \t\r\n".indexOf(text.charAt(i)) >= 0) i++;
            return i < text.length() ? text.charAt(i) : 0;
        }

        boolean next(char c) {
            if (peek() != c) return false;
            i++;
            return true;
        }

        void need(char c) { if (!next(c)) throw wrong(); }

        Object value() {
            if (depth++ > 20) throw wrong();
            Object value;
            if (next('{')) {
                Map<String, Object> object = new LinkedHashMap<>();
                for (boolean more = !next('}'); more; more = !next('}')) {
                    if (!object.isEmpty()) need(',');
                    if (peek() != '"') throw wrong();
                    String key = string();
                    need(':');
                    object.put(key, value());
                }
                value = object;
            } else if (next('[')) {
                List<Object> list = new ArrayList<>();
                for (boolean more = !next(']'); more; more = !next(']')) {
                    if (!list.isEmpty()) need(',');
                    list.add(value());
                }
                value = list;
            } else {
                value = peek() == '"' ? string() : word();
            }
            depth--;
            return value;
        }

        Object word() {
            int from = i;
            while (i < text.length() && " \t\r\n,]}".indexOf(text.charAt(i)) < 0) i++;
            String word = text.substring(from, i);
            switch (word) {
                case "true": return true;
                case "false": return false;
                case "null": return null;
                default:
                    if (word.matches("-?(0|[1-9][0-9]{0,17})")) return Long.valueOf(word);
                    if (word.matches("-?[0-9]+(\\.[0-9]+)?([eE][+-]?[0-9]+)?")) return Double.valueOf(word);
                    throw wrong();
            }
        }

        String string() {
            StringBuilder out = new StringBuilder();
            for (i++; i < text.length(); i++) {
                char c = text.charAt(i);
                if (c == '"') {
                    i++;
                    return out.toString();
                }
                if (c == '\\' && ++i < text.length()) {
                    c = text.charAt(i);
                    int known = "bfnrt".indexOf(c);
                    if (c == 'u' && i + 4 < text.length()) {
                        c = (char) Integer.parseInt(text.substring(i + 1, i + 5), 16);
                        i += 4;
                    } else if (known >= 0) {
                        c = "\b\f\n\r\t".charAt(known);
                    }
                }
                out.append(c);
            }
            throw wrong();
        }

        static String write(Object value) {
            StringBuilder out = new StringBuilder();
            write(out, value);
            return out.toString();
        }

        static void write(StringBuilder out, Object value) {
            if (value instanceof Map<?, ?> object) {
                String comma = "{";
                for (Map.Entry<?, ?> field : object.entrySet()) {
                    write(out.append(comma), field.getKey());
                    write(out.append(':'), field.getValue());
                    comma = ",";
                }
                out.append(object.isEmpty() ? "{}" : "}");
            } else if (value instanceof List<?> list) {
                out.append('[');
                for (int i = 0; i < list.size(); i++) write(i > 0 ? out.append(',') : out, list.get(i));
                out.append(']');
            } else if (value instanceof String text) {
                out.append('"');
                for (char c : text.toCharArray()) {
                    if (c < ' ' || c == '"' || c == '\\') out.append("\\u%04x".formatted((int) c));
                    else out.append(c);
                }
                out.append('"');
            } else {
                out.append(value);
            }
        }
    }

    static Map<String, Object> map(Object... pairs) {
        Map<String, Object> out = new LinkedHashMap<>();
        for (int i = 0; i < pairs.length; i += 2) out.put((String) pairs[i], pairs[i + 1]);
        return out;
    }

    @SafeVarargs
    static Map<String, Object> with(Map<String, Object> first, Map<String, Object>... more) {
        for (Map<String, Object> m : more) first.putAll(m);
        return first;
    }

    @SuppressWarnings("unchecked")
    static Map<String, Object> object(Object value) {
        if (value instanceof Map<?, ?>) return (Map<String, Object>) value;
        throw new IllegalArgumentException("a JSON object is needed");
    }

    static String yuan(long fen) { return "%d.%02d".formatted(fen / 100, fen % 100); }

    static long fen(Object text, long least) {
        if (!(text instanceof String yuan) || !yuan.matches("(0|[1-9][0-9]{0,11})\\.[0-9]{2}")) {
            throw new Refused("invalid");
        }
        long fen = Long.parseLong(yuan.replace(".", ""));
        if (fen < least) throw new Refused("invalid");
        return fen;
    }

    static String name(Map<String, Object> q, String field) {
        if (!(q.get(field) instanceof String name) || name.isEmpty() || name.getBytes(UTF_8).length > REF_MAX) {
            throw new Refused("invalid");
        }
        return name;
    }

    /** Normalizes the spaces and separators of a name, so that 买买提•吐尔逊 equals 买买提·吐尔逊. */
    static String spelling(String person) {
        return java.text.Normalizer.normalize(person, java.text.Normalizer.Form.NFKC)
            .replaceAll("[\\s\\x{fe00}-\\x{fe0f}\\x{e0100}-\\x{e01ef}]", "")
            // Java 17 reads the source in the locale's character set, so strings spell the dots •・‧∙⋅ and · as escapes.
            .replaceAll("[\u2022\u30fb\u2027\u2219\u22c5.]", "\u00b7")
            .toUpperCase(java.util.Locale.ROOT);
    }

    static String moment(long milliseconds) {
        return TIME.format(Instant.ofEpochMilli(milliseconds).atOffset(BEIJING));
    }

    static long milliseconds(Object time) {
        try {
            return OffsetDateTime.parse(String.valueOf(time)).toInstant().toEpochMilli();
        } catch (java.time.DateTimeException why) {
            throw new Refused("invalid");
        }
    }

    /** Handles one request. An internal error returns 500, which the gateway treats as an unknown outcome. */
    static void handle(Book book, String token, HttpExchange exchange) throws IOException {
        int status = 200;
        Map<String, Object> said;
        try (exchange) {
            byte[] body = exchange.getRequestBody().readNBytes(BODY_MAX + 1);
            String path = exchange.getRequestURI().getPath();
            String call = path.startsWith(BASE) ? path.substring(BASE.length()) : "";
            try {
                if (body.length > BODY_MAX) {
                    status = 413;
                    said = map("error", "a body of at most " + BODY_MAX + " bytes is needed");
                } else if (token != null && !signed(token, exchange)) {
                    status = 401;
                    said = map("error", "the x-tif- headers are missing, old or wrong");
                } else if (!exchange.getRequestMethod().equals("POST") || !book.offers(call)) {
                    status = 404;
                    said = map("error", "no such call");
                } else {
                    said = book.answer(call, object(new Json(new String(body, UTF_8)).read()));
                }
            } catch (IllegalArgumentException why) {
                status = 400;
                said = map("error", why.getMessage());
            } catch (RuntimeException why) {
                status = 500;
                said = map("error", why.getClass().getSimpleName());
            }
            byte[] answer = Json.write(said).getBytes(UTF_8);
            exchange.getResponseHeaders().set("Content-Type", "application/json; charset=utf-8");
            exchange.sendResponseHeaders(status, answer.length);
            exchange.getResponseBody().write(answer);
        }
    }

    static boolean signed(String token, HttpExchange exchange) {
        String time = String.valueOf(exchange.getRequestHeaders().getFirst("x-tif-timestamp"));
        String text = time + token + exchange.getRequestHeaders().getFirst("x-tif-nonce") + time;
        if (!time.matches("[0-9]{1,12}")
            || Math.abs(System.currentTimeMillis() / 1000 - Long.parseLong(time)) > SKEW_MAX) return false;
        try {
            String want = HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(text.getBytes(UTF_8)));
            String got = String.valueOf(exchange.getRequestHeaders().getFirst("x-tif-signature"));
            return MessageDigest.isEqual(want.getBytes(UTF_8), got.getBytes(UTF_8));
        } catch (java.security.NoSuchAlgorithmException why) {
            throw new IllegalStateException(why);
        }
    }

    /** Sets up mutual TLS from PEM files. The key must be in PKCS #8 format ("BEGIN PRIVATE KEY"). */
    static HttpServer secured(InetSocketAddress address, String cert, String key, String clientCA) throws Exception {
        CertificateFactory x509 = CertificateFactory.getInstance("X.509");
        KeyStore ours = KeyStore.getInstance("PKCS12"), theirs = KeyStore.getInstance("PKCS12");
        ours.load(null, null);
        theirs.load(null, null);
        Certificate[] chain;
        try (var in = Files.newInputStream(Path.of(cert))) {
            chain = x509.generateCertificates(in).toArray(new Certificate[0]);
        }
        byte[] der = Base64.getMimeDecoder().decode(Files.readString(Path.of(key)).replaceAll("-----[A-Z ]+-----", ""));
        KeyFactory keys = KeyFactory.getInstance(chain[0].getPublicKey().getAlgorithm());
        ours.setKeyEntry("core", keys.generatePrivate(new PKCS8EncodedKeySpec(der)), new char[0], chain);
        try (var in = Files.newInputStream(Path.of(clientCA))) {
            for (Certificate c : x509.generateCertificates(in)) theirs.setCertificateEntry("ca" + theirs.size(), c);
        }
        KeyManagerFactory shown = KeyManagerFactory.getInstance("PKIX");
        shown.init(ours, new char[0]);
        TrustManagerFactory trusted = TrustManagerFactory.getInstance("PKIX");
        trusted.init(theirs);
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(shown.getKeyManagers(), trusted.getTrustManagers(), null);
        HttpsServer server = HttpsServer.create(address, 128);
        server.setHttpsConfigurator(new HttpsConfigurator(context) {
            @Override
            public void configure(HttpsParameters parameters) {
                var wanted = context.getDefaultSSLParameters();
                wanted.setNeedClientAuth(true);
                parameters.setSSLParameters(wanted);
            }
        });
        return server;
    }

    /** Returns the time. For tests, the property clock.file names a file with a number of seconds to add. */
    static long now() throws IOException {
        String file = System.getProperty("clock.file");
        String ahead = file != null && Files.exists(Path.of(file)) ? Files.readString(Path.of(file)).strip() : "0";
        return System.currentTimeMillis() + 1000 * Long.parseLong(ahead);
    }

    static void serve(Map<String, String> o) throws Exception {
        Book book = new Book(Path.of(o.get("--data")), !o.containsKey("--without-holds"), false);
        int count = book.openAll(Path.of(o.get("--accounts")));
        String tokenFile = o.get("--tif-token-file");
        String token = tokenFile == null ? null : Files.readString(Path.of(tokenFile)).strip();
        String listen = o.getOrDefault("--listen", "127.0.0.1:8480");
        int colon = listen.lastIndexOf(':');
        InetSocketAddress address =
            new InetSocketAddress(listen.substring(0, colon), Integer.parseInt(listen.substring(colon + 1)));
        System.setProperty("sun.net.httpserver.nodelay", "true");
        System.setProperty("sun.net.httpserver.maxReqTime", "60"); // seconds for a request to arrive
        System.setProperty("jdk.httpserver.maxConnections", "200");
        boolean tls = o.containsKey("--cert");
        HttpServer server = tls ? secured(address, o.get("--cert"), o.get("--key"), o.get("--client-ca"))
            : HttpServer.create(address, 128);
        server.createContext("/", exchange -> handle(book, token, exchange));
        server.setExecutor(Executors.newFixedThreadPool(THREADS));
        server.start();
        System.out.printf("%d accounts; listening on %s://%s:%d%s%n", count, tls ? "https" : "http",
            listen.substring(0, colon), server.getAddress().getPort(), BASE.substring(0, BASE.length() - 1));
    }

    static final String USAGE = """
        A small core system behind a Gongji Gateway. \u5171\u6d4e\u7f51\u5173\u6838\u5fc3\u7cfb\u7edf\u793a\u4f8b\u3002
          java Core.java serve --accounts FILE --data DIR [--listen HOST:PORT] [--without-holds] [--tif-token-file FILE]
                               [--cert PEM --key PEM --client-ca PEM]
          java Core.java book --data DIR""";

    public static void main(String[] args) throws Exception {
        Map<String, String> o = new HashMap<>();
        Set<String> known =
            Set.of("--accounts", "--data", "--listen", "--tif-token-file", "--cert", "--key", "--client-ca");
        String wrong = args.length == 0 ? "" : null;
        for (int i = 1; i < args.length; i++) {
            if (args[i].equals("--without-holds")) o.put(args[i], "");
            else if (known.contains(args[i]) && i + 1 < args.length) o.put(args[i], args[++i]);
            else wrong = "what is " + args[i] + "?";
        }
        long files = List.of("--cert", "--key", "--client-ca").stream().filter(o::containsKey).count();
        if (files != 0 && files != 3) {
            wrong = "--cert, --key and --client-ca belong together";
        }
        try {
            if (wrong == null && args[0].equals("serve") && o.containsKey("--accounts") && o.containsKey("--data")) {
                serve(o);
            } else if (wrong == null && args[0].equals("book") && o.containsKey("--data")) {
                System.out.println(Json.write(new Book(Path.of(o.get("--data")), true, true).print()));
            } else {
                System.err.println(USAGE + (wrong == null ? "" : "\n" + wrong));
                System.exit(2);
            }
        } catch (IOException | IllegalArgumentException | java.security.GeneralSecurityException why) {
            System.err.println("Core: " + why);
            System.exit(1);
        }
    }
}
