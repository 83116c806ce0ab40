import com.google.gson.JsonObject;
import java.math.BigDecimal;

/** A permanent rejection, with a reason of the contract. Never use it for a fault of your own system. */
final class Refused extends Exception {
  private static final long serialVersionUID = 1;

  final String reason;
  private final BigDecimal captured;

  Refused(String reason) {
    this(reason, null);
  }

  /** A release or void that comes too late reports the amount that was captured or refunded. */
  Refused(String reason, BigDecimal captured) {
    super(reason);
    this.reason = reason;
    this.captured = captured;
  }

  JsonObject respond(Request request) {
    JsonObject response = request.newResponse("refused");
    response.addProperty("reason", reason);
    if (captured != null) {
      response.addProperty("captured", captured.toPlainString());
    }
    return response;
  }
}
