import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.sql.SQLException;
import java.util.concurrent.Executors;

/** Serves Core for a trial. It authenticates nobody, so it listens only on this machine. */
public final class Server {
  private static final String BASE = "/gongji/v1/";
  private static final int CALLS_MAX = 16; // at the same time, each with a connection to the database

  private Server() {}

  public static void main(String[] args) throws IOException {
    String url = System.getenv("CORE_DATABASE");
    if (url == null || args.length != 1) {
      System.err.println("usage / 用法: CORE_DATABASE=JDBC_URL java Server PORT");
      System.exit(2);
    }
    HikariConfig pool = new HikariConfig();
    pool.setJdbcUrl(url);
    pool.setMaximumPoolSize(CALLS_MAX);
    Core core = new Core(new HikariDataSource(pool));

    System.setProperty("sun.net.httpserver.nodelay", "true"); // Otherwise each response waits 40 ms.
    HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", Integer.parseInt(args[0])), 0);
    server.createContext(BASE, exchange -> handle(core, exchange));
    server.setExecutor(Executors.newFixedThreadPool(CALLS_MAX));
    server.start();
    System.out.println("listening on http://127.0.0.1:" + server.getAddress().getPort() + "/gongji/v1");
  }

  private static void handle(Core core, HttpExchange exchange) throws IOException {
    String kind = exchange.getRequestURI().getPath().substring(BASE.length());
    int status = 400;
    String response = null;
    try {
      JsonElement body = JsonParser.parseReader(new InputStreamReader(exchange.getRequestBody(), UTF_8));
      if (body.isJsonObject()) {
        response = core.respond(kind, body.getAsJsonObject());
        status = response == null ? 404 : 200;
      }
    } catch (JsonParseException e) {
      status = 400;
    } catch (SQLException | RuntimeException e) {
      // A database's message can quote a row with personal data, so only its code is logged.
      String state = e instanceof SQLException ? ", SQLSTATE " + ((SQLException) e).getSQLState() : "";
      System.err.println(kind + " failed: " + e.getClass().getName() + state);
      status = 500;
    }
    byte[] bytes = (response == null ? "{}" : response).getBytes(UTF_8);
    exchange.getResponseHeaders().set("Content-Type", "application/json; charset=utf-8");
    exchange.sendResponseHeaders(status, bytes.length);
    exchange.getResponseBody().write(bytes);
    exchange.close();
  }
}
