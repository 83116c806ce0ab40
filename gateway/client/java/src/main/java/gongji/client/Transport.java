package gongji.client;

import gongji.client.Model.Problem;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpHeaders;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.zip.GZIPInputStream;
import javax.net.ssl.SSLContext;

/** Sends a request to the nodes of a region until one answers: the same bytes each time, signed anew. */
final class Transport {
  private static final int TRIES_MAX = 64; // about 90 s of pauses
  private static final long PAUSE_FIRST_MILLIS = 20;
  private static final long PAUSE_MAX_MILLIS = 2000;
  private static final Duration CONNECT_MAX = Duration.ofSeconds(5); // a dead node leaves time for the others
  private static final long SKEW_IGNORED_SECONDS = 30; // Date has whole seconds, and answers take time
  // A leader that has not responded is left to the other nodes, which forward to it.
  private static final Duration AVOID_FOR = Duration.ofMinutes(1);
  private static final String CALL = "Gongji-Call";
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSXXX").withZone(Client.BEIJING);

  interface Reader<T> {
    T read(byte[] body, HttpHeaders headers) throws IOException;
  }

  private record Response(int status, HttpHeaders headers, byte[] body) {}

  final Places places = new Places();
  private final List<String> nodes;
  private final Signer signer;
  private final Client.Options options;
  private final Map<String, Instant> avoidedUntil = new ConcurrentHashMap<>();
  private volatile SSLContext tls;
  private volatile HttpClient http;
  private volatile OffsetDateTime certificateExpires;
  private volatile String preferred;
  private volatile Duration skew = Duration.ZERO;

  Transport(List<String> addresses, Signer signer, Client.Options options) {
    nodes = addresses.stream().map(node -> node.replaceAll("/$", "")).distinct().toList();
    if (nodes.isEmpty()
        || !nodes.stream().allMatch(node -> node.matches("https?://[^/?#]+") && URI.create(node).getHost() != null)) {
      throw new IllegalArgumentException("nodes must be base URLs, such as https://node-1.example:8443");
    }
    if (!options.allowPlaintext() && nodes.stream().map(URI::create).anyMatch(Transport::isExposed)) {
      throw new IllegalArgumentException("Use https://, or Options.withAllowPlaintext. 请改用 https://，或明确允许明文传输。");
    }
    this.signer = signer;
    this.options = options;
    preferred = nodes.get(0);
    tls = options.tls();
    reconnect();
  }

  /** Uses new connections for all later requests. */
  private synchronized void reconnect() {
    var builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).connectTimeout(CONNECT_MAX);
    http = (tls == null ? builder : builder.sslContext(tls)).build();
  }

  void useTls(SSLContext next) {
    tls = next;
    reconnect();
  }

  Optional<OffsetDateTime> certificateExpires() {
    return Optional.ofNullable(certificateExpires);
  }

  private void noteExpiry(HttpHeaders headers) {
    try {
      certificateExpires = headers.firstValue("Gongji-Certificate-Expires").map(OffsetDateTime::parse).orElse(null);
    } catch (DateTimeParseException e) {
      certificateExpires = null;
    }
  }

  <T> T send(Call call, int answerMax, Reader<T> reader) {
    try {
      return sendUntilAnswered(call, answerMax, reader);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new GatewayException.UnknownOutcome(call.requestId, null, e);
    }
  }

  private <T> T sendUntilAnswered(Call call, int answerMax, Reader<T> reader) throws InterruptedException {
    long deadline = System.nanoTime() + options.patience().toNanos();
    Problem problem = null;
    Exception cause = null;
    boolean inDoubt = false;
    boolean renewed = false;
    var redirected = new HashSet<String>();
    String node = preferred;
    for (int tries = 0; tries < TRIES_MAX; tries++) {
      long pause = pauseMillis(tries);
      if (!places.take(call, deadline)) {
        throw new GatewayException.UnknownOutcome(call.requestId, problem,
            new TimeoutException("All connections are busy. Send fewer requests. 连接已满，请减少并发请求。"));
      }
      try {
        var answer = sendOnce(node, call, answerMax, deadline);
        if (answer.status() / 100 == 2) {
          return reader.read(answer.body(), answer.headers());
        }
        pause = Math.max(pause, retryAfterMillis(answer.headers()));
        if (answer.status() / 100 == 3) {
          redirected.add(node);
          throw new IOException("Redirects are not followed: check the node addresses. 不跟随重定向，请检查节点地址。");
        }
        // A gateway omits the header only from the 401 by which it rejects a connection.
        if (answer.headers().firstValue(CALL).isEmpty() && answer.status() != 401) {
          throw new IOException("status " + answer.status() + " is a proxy's, because the response lacks " + CALL);
        }
        problem = Json.read(answer.body(), Problem.class);
        if (problem.code().equals("stale_request") && !renewed) {
          renewed = true; // signed before the new leader's term, or by a clock that is wrong
          followClock(URI.create(node), answer.headers());
          continue;
        }
        if (!"none".equals(problem.outcome())) {
          inDoubt = true;
        } else if (!problem.retryable()) {
          // These two come before the gateway looks for the id: they say nothing of an earlier try.
          inDoubt &= call.requestId != null && (problem.status() == 401 || problem.status() == 403);
          break;
        }
      } catch (IOException e) {
        cause = e;
        inDoubt |= !(e instanceof ConnectException || e instanceof HttpConnectTimeoutException);
      } catch (RuntimeException e) { // of a device that signs: it must not hide that an earlier try may have arrived
        throw inDoubt ? new GatewayException.UnknownOutcome(call.requestId, problem, e) : e;
      } finally {
        places.release(call);
      }
      node = nodes.get((nodes.indexOf(node) + 1) % nodes.size());
      preferred = node;
      if (TimeUnit.MILLISECONDS.toNanos(pause) >= deadline - System.nanoTime() || redirected.size() == nodes.size()) {
        break;
      }
      Thread.sleep(pause);
    }
    if (problem != null && !inDoubt) {
      throw new GatewayException.Refused(problem);
    }
    throw new GatewayException.UnknownOutcome(call.requestId, problem, cause);
  }

  private static long pauseMillis(int tries) {
    long most = Math.min(PAUSE_FIRST_MILLIS << Math.min(tries, 16), PAUSE_MAX_MILLIS);
    return ThreadLocalRandom.current().nextLong(most / 2, most);
  }

  /** Reads Retry-After, as seconds or as a date. A date counts from the response's Date, since clocks may differ. */
  private static long retryAfterMillis(HttpHeaders headers) {
    String value = headers.firstValue("Retry-After").orElse("");
    if (value.matches("\\d+")) {
      return value.length() > 9 ? Long.MAX_VALUE : Long.parseLong(value) * 1000;
    }
    Instant sent = dateOf(headers, "Date").orElseGet(Instant::now);
    return dateOf(headers, "Retry-After").map(until -> Duration.between(sent, until).toMillis()).orElse(0L);
  }

  static Optional<Instant> dateOf(HttpHeaders headers, String name) {
    try {
      return headers.firstValue(name).map(date -> DateTimeFormatter.RFC_1123_DATE_TIME.parse(date, Instant::from));
    } catch (DateTimeParseException e) {
      return Optional.empty();
    }
  }

  private Response sendOnce(String node, Call call, int answerMax, long deadline)
      throws IOException, InterruptedException {
    HttpRequest request = sign(node, call);
    try {
      Response answer = exchange(request, answerMax, deadline);
      Optional<String> echo = answer.headers().firstValue(CALL);
      if (echo.isPresent() && !echo.equals(request.headers().firstValue(CALL))) {
        throw new Match.Foreign();
      }
      if (answer.status() / 100 == 2) {
        if (echo.isEmpty()) {
          throw new Match.Foreign("The response lacks the header Gongji-Call: check that the proxies pass it on in "
              + "both directions. 响应缺少 Gongji-Call 头，请确认途经的代理双向转发该头。");
        }
        Match.check(call, answer.body());
      }
      noteExpiry(answer.headers());
      // Only a node that the caller has named: persons go to no address that an answer chooses.
      answer.headers().firstValue("Gongji-Leader").filter(nodes::contains)
          .filter(leader -> avoidedUntil.getOrDefault(leader, Instant.MIN).isBefore(Instant.now()))
          .ifPresent(leader -> preferred = leader);
      return answer;
    } catch (IOException e) {
      avoidedUntil.put(node, Instant.now().plus(AVOID_FOR));
      if (e instanceof Match.Foreign) {
        reconnect(); // the right response may still arrive on this connection, which Java 17 cannot close
      }
      throw e;
    }
  }

  /** Returns the body as the gateway has sent it. A proxy may have compressed it. */
  private static byte[] decode(HttpResponse<byte[]> answer, int answerMax) throws IOException {
    if (!answer.headers().firstValue("Content-Encoding").orElse("").equalsIgnoreCase("gzip")) {
      return answer.body();
    }
    try (var plain = new GZIPInputStream(new ByteArrayInputStream(answer.body()))) {
      byte[] body = plain.readNBytes(answerMax);
      if (plain.read() >= 0) {
        throw new IOException("the response is too large");
      }
      return body;
    }
  }

  private Response exchange(HttpRequest request, int answerMax, long deadline)
      throws IOException, InterruptedException {
    // A request's own timeout ends with the headers; this one covers the body too.
    var pending = http.sendAsync(request, head -> new BoundedBody(answerMax));
    try {
      long nanos = Math.min(options.attempt().toNanos(), deadline - System.nanoTime());
      var answer = pending.get(nanos, TimeUnit.NANOSECONDS);
      return new Response(answer.statusCode(), answer.headers(), decode(answer, answerMax));
    } catch (ExecutionException | TimeoutException e) {
      throw e.getCause() instanceof IOException io ? io : new IOException(e);
    } finally {
      pending.cancel(true);
    }
  }

  private HttpRequest sign(String node, Call call) {
    String path = call.pathWithQuery();
    byte[] body = call.body();
    var request = HttpRequest.newBuilder(URI.create(node + path))
        .header(CALL, UUID.randomUUID().toString())
        .method(call.method, HttpRequest.BodyPublishers.ofByteArray(body));
    if (body.length > 0) {
      request.header("Content-Type", "application/json");
    }
    if (signer != null) {
      String time = TIME.format(Instant.now().plus(skew));
      String nonce = UUID.randomUUID().toString();
      byte[] signature = signer.sign(Signing.requestText(call.method, path, time, nonce, body));
      request.header("Gongji-Key", signer.keyId()).header("Gongji-Time", time).header("Gongji-Nonce", nonce)
          .header("Gongji-Signature", Base64.getEncoder().encodeToString(signature));
    }
    return request.build();
  }

  /** Tells whether an address is plain HTTP to another machine, which the network can read and forge. */
  private static boolean isExposed(URI node) {
    return node.getScheme().equals("http") && !node.getHost().matches("localhost|127(\\.\\d+){3}|\\[::1]");
  }

  private void followClock(URI node, HttpHeaders headers) {
    if (!isExposed(node)) {
      dateOf(headers, "Date").map(theirs -> Duration.between(Instant.now(), theirs))
          .ifPresent(off -> skew = off.abs().toSeconds() < SKEW_IGNORED_SECONDS ? Duration.ZERO : off);
    }
  }
}
