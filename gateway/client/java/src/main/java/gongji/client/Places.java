package gongji.client;

import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Limits the requests in progress, because TLS handshakes for ever more connections would worsen an overload. */
final class Places {
  private static final int CONNECTIONS = 256;

  private final Semaphore all = new Semaphore(CONNECTIONS, true);
  // A quarter stays free of new payments, so that confirmations do not wait behind them.
  private final Semaphore newPayments = new Semaphore(CONNECTIONS * 3 / 4, true);

  private static boolean isNew(Call call) {
    String path = call.path.split("\\?", 2)[0];
    return call.method.equals("POST") && List.of("/v1/payments", Cashier.SETTLE_PATH, "/v1/quotes").contains(path);
  }

  /** Waits for half of the remaining time, so that the response still has time to arrive. */
  boolean take(Call call, long deadline) throws InterruptedException {
    long until = deadline - (deadline - System.nanoTime()) / 2;
    if (isNew(call) && !newPayments.tryAcquire(until - System.nanoTime(), TimeUnit.NANOSECONDS)) {
      return false;
    }
    boolean taken = false;
    try {
      taken = all.tryAcquire(until - System.nanoTime(), TimeUnit.NANOSECONDS);
      return taken;
    } finally {
      if (!taken && isNew(call)) {
        newPayments.release();
      }
    }
  }

  void release(Call call) {
    all.release();
    if (isNew(call)) {
      newPayments.release();
    }
  }
}
