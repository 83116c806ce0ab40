package gongji.client;

import com.fasterxml.jackson.annotation.JsonAutoDetect;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.PropertyAccessor;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.introspect.AnnotatedMember;
import com.fasterxml.jackson.databind.introspect.JacksonAnnotationIntrospector;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.datatype.jsr310.JavaTimeModule;
import gongji.client.Model.Nullable;
import java.io.IOException;
import java.math.BigDecimal;
import java.util.Optional;

/** JSON as the API has it. */
final class Json {
  static final JsonMapper MAPPER = JsonMapper.builder()
      .propertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE)
      .visibility(PropertyAccessor.FIELD, JsonAutoDetect.Visibility.ANY)
      .defaultPropertyInclusion(JsonInclude.Value.construct(JsonInclude.Include.NON_NULL, null))
      .annotationIntrospector(new RequiredUnlessNullable())
      .addModules(new JavaTimeModule(), new SimpleModule().addSerializer(BigDecimal.class, new Money()))
      .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS)
      .disable(DeserializationFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
      .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES) // answers may get more fields
      .build();

  private Json() {}

  static <T> T read(byte[] body, Class<T> type) throws IOException {
    try {
      return Optional.ofNullable(MAPPER.readValue(body, type)).orElseThrow(IOException::new);
    } catch (IOException e) { // not chained: it quotes the body, and a proxy's page may echo the request
      throw new IOException("the response is not a valid " + type.getSimpleName());
    }
  }

  private static final class Money extends JsonSerializer<BigDecimal> {
    @Override
    public void serialize(BigDecimal yuan, JsonGenerator out, SerializerProvider unused) throws IOException {
      if (yuan.stripTrailingZeros().scale() > 2) {
        throw new IllegalArgumentException("amounts must be whole fen, such as new BigDecimal(\"20.00\")");
      }
      out.writeString(yuan.setScale(2).toPlainString());
    }
  }

  private static final class RequiredUnlessNullable extends JacksonAnnotationIntrospector {
    private static final long serialVersionUID = 1;

    @Override
    public Boolean hasRequiredMarker(AnnotatedMember member) {
      return !member.hasAnnotation(Nullable.class);
    }
  }
}
