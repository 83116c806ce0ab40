import cn.hutool.core.util.IdUtil;
import cn.hutool.crypto.PemUtil;
import cn.hutool.http.HttpRequest;
import cn.hutool.http.HttpResponse;
import cn.hutool.json.JSONArray;
import cn.hutool.json.JSONObject;
import cn.hutool.json.JSONUtil;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.Base64;

/** Creates a grant, settles a bill and reverses it through the national envelope, in Shanghai of the testnet. */
final class Program {
  private static final String TODAY = LocalDate.now(ZoneOffset.ofHours(8)).toString();
  private static final JSONObject PAYER = person("310105196710056218", "张梓萱");
  private static final JSONObject PATIENT = person("310105195112103577", "张海燕");

  private final String node;
  private final Envelope app;
  private final Envelope hospital;

  private Program(String node, Envelope app, Envelope hospital) {
    this.node = node;
    this.app = app;
    this.hospital = hospital;
  }

  public static void main(String[] args) throws IOException, InterruptedException {
    if (args.length != 8) {
      System.err.println("arguments: NODE APP_ID APP_SECRET KEY_FILE REGION_KEY HIS_ID HIS_SECRET HIS_KEY_FILE");
      System.exit(2);
    }
    new Program(args[0], load(args[1], args[2], args[3], args[4]), load(args[5], args[6], args[7], args[4])).run();
  }

  private static Envelope load(String appId, String secret, String keyFile, String regionKey) throws IOException {
    try (InputStream pem = Files.newInputStream(Paths.get(keyFile))) {
      return new Envelope(appId, secret, PemUtil.readPem(pem), Base64.getDecoder().decode(regionKey));
    }
  }

  private void run() throws InterruptedException {
    JSONObject text = call("getCommitment", new JSONObject());
    JSONObject grant = call("createGrant", write().set("payer", PAYER).set("beneficiary", PATIENT)
        .set("relation", "parent").set("channel", "portal").set("valid_from", TODAY).set("valid_until", "")
        .set("proofs", new JSONArray()).set("consent",
            object("version", text.getStr("version")).set("digest", text.getStr("digest")).set("signature", "c2lnbmVk")));
    System.out.println("grant " + grant.get("status"));

    JSONObject stored = write().set("beneficiary", PATIENT).set("purpose", "outpatient")
        .set("visit_id", IdUtil.simpleUUID()).set("visit_date", TODAY)
        .set("credential", object("type", "e_credential").set("holder_id_number", PATIENT.get("id_number")))
        .set("institution", object("code", "H31000000001").set("kind", "hospital"))
        .set("bill", object("id", IdUtil.simpleUUID()).set("total", "50.00").set("fund_paid", "30.00").set("self_borne", "20.00"))
        .set("amount", "20.00").set("allow_partial", "false");
    JSONObject paid = finish("settlePayment", stored);
    System.out.println("settle " + paid.get("result") + " " + paid.get("relatives_paid") + " cash " + paid.get("cash_due"));

    String id = paid.getByPath("payment.payment_id", String.class);
    JSONObject read = call("getPayment", object("payment_id", id));
    System.out.println("read " + read.get("held") + " " + read.getStr("created").replaceAll("[0-9]", "0"));
    JSONObject late = send("cancelPayment", write().set("operation", "cancelPayment").set("payment_id", id));
    System.out.println("cancel " + (Integer) late.get("code") + " " + late.getByPath("data.code"));

    JSONObject reversed = finish("reversePayment", stored);
    System.out.println("reverse " + reversed.get("result") + " " + reversed.get("relatives_paid"));
    JSONObject ended = call("revokeGrant", write().set("operation", "revokeGrant").set("grant_id", grant.get("grant_id")));
    System.out.println("grant " + ended.get("status"));
  }

  /** Sends a stored request until its result is final. Both calls take the same data, so it must name the operation. */
  private JSONObject finish(String operation, JSONObject stored) throws InterruptedException {
    JSONObject data = new JSONObject(stored).set("operation", operation);
    for (int tries = 0; tries < 30; tries++) {
      JSONObject result = call(operation, data);
      if (result.getBool("final")) {
        return result;
      }
      Thread.sleep(1000);
    }
    throw new IllegalStateException(operation + " is still pending.");
  }

  private JSONObject call(String operation, JSONObject data) {
    JSONObject response = send(operation, data);
    if (response.getInt("code") != 0) {
      throw new IllegalStateException(operation + " was rejected: " + response.get("data"));
    }
    return response.getJSONObject("data");
  }

  private JSONObject send(String operation, JSONObject data) {
    Envelope envelope = operation.endsWith("Grant") ? app : hospital;
    JSONObject request = envelope.seal(data);
    try (HttpResponse http = HttpRequest.post(node + "/national/v1/" + operation).body(request.toString())
        .timeout(60_000).execute()) {
      if (http.getStatus() != 200) { // The outcome may be unknown, so a real platform retries the request.
        throw new IllegalStateException(operation + " failed with HTTP status " + http.getStatus() + ": " + http.body());
      }
      JSONObject response = envelope.open(http.body(), request);
      if (!operation.equals(response.getStr("operation"))) {
        throw new IllegalStateException("The response belongs to another operation.");
      }
      return response;
    }
  }

  /** Starts the data of a write. A real platform stores each request ID with its request before it sends the request. */
  private static JSONObject write() {
    return object("request_id", IdUtil.simpleUUID());
  }

  private static JSONObject person(String number, String name) {
    return object("id_type", "01").set("id_number", number).set("name", name).set("region", "310000");
  }

  private static JSONObject object(String name, String value) {
    return JSONUtil.createObj().set(name, value);
  }
}
