package gongji.client;

import gongji.client.Model.Problem;
import java.util.Optional;

/** What a call throws. No person stands in any of these. */
public abstract sealed class GatewayException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private GatewayException(String message, Throwable cause) {
    super(message, cause);
  }

  /** The gateway said no: this call had no effect. */
  public static final class Refused extends GatewayException {
    private static final long serialVersionUID = 1;
    private final Problem problem;

    Refused(Problem problem) {
      super(describe(problem), null);
      this.problem = problem;
    }

    /** Returns the reason. */
    public Problem problem() {
      return problem;
    }
  }

  /** The call may have had its effect. Repeat the same request under the same id. */
  public static final class UnknownOutcome extends GatewayException {
    private static final long serialVersionUID = 1;
    private final String requestId;
    private final Problem problem;

    UnknownOutcome(String requestId, Problem problem, Throwable cause) {
      super("Outcome unknown: retry the same request with the same request_id. 结果未知，请用原请求号重发。"
          + (problem == null ? "" : " " + describe(problem)), cause);
      this.requestId = requestId;
      this.problem = problem;
    }

    /** Returns the id of a write. */
    public Optional<String> requestId() {
      return Optional.ofNullable(requestId);
    }

    /** Returns the last problem that a node answered. */
    public Optional<Problem> problem() {
      return Optional.ofNullable(problem);
    }
  }

  /** The region has not sent this to this platform just now. Nothing of it may be believed. */
  public static final class BadNotice extends GatewayException {
    private static final long serialVersionUID = 1;

    BadNotice(String reason) {
      super(reason, null);
    }
  }

  private static String describe(Problem p) {
    String where = p.field() == null ? "" : " at " + p.field();
    return p.code() + " (" + p.status() + ")" + where + ": " + p.detail() + " " + p.detailZh();
  }
}
