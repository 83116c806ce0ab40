package gongji.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.net.URLEncoder;
import java.util.Map;
import java.util.Objects;
import java.util.StringJoiner;

/** One request. Its fields are the query of a GET or DELETE, else the body; a null is left out. */
final class Call {
  final String method;
  final String path;
  final ObjectNode fields = Json.MAPPER.createObjectNode();
  String requestId; // of a write

  Call(String method, String path) {
    this.method = method;
    this.path = path;
  }

  Call under(String id) {
    requestId = Objects.requireNonNull(id, "requestId");
    return with("request_id", id);
  }

  Call with(String name, Object value) {
    return value == null ? this : withAll(Map.of(name, value));
  }

  Call withAll(Object request) {
    fields.setAll(Json.MAPPER.<ObjectNode>valueToTree(Objects.requireNonNull(request)));
    return this;
  }

  String pathWithQuery() {
    var query = new StringJoiner("&", "?", "").setEmptyValue("");
    if (!hasBody()) {
      fields.properties().forEach(f -> query.add(f.getKey() + "=" + URLEncoder.encode(f.getValue().asText(), UTF_8)));
    }
    return path + query;
  }

  byte[] body() {
    return hasBody() ? fields.toString().getBytes(UTF_8) : new byte[0];
  }

  private boolean hasBody() {
    return !method.equals("GET") && !method.equals("DELETE");
  }
}
