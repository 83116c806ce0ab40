// Builds and opens envelopes of the national convention with Json.NET's default settings, as vendors' code does.
using System;
using System.Linq;
using System.Text;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;

sealed class Envelope
{
    static readonly string[] NotSigned = { "signData", "encData", "extra" };
    readonly string appId, secret;
    readonly ShangMi crypto;
    readonly byte[] dataKey;

    public Envelope(string appId, string secret, ShangMi crypto)
    {
        this.appId = appId;
        this.secret = secret;
        this.crypto = crypto;
        dataKey = Utf8(Hex(crypto.Encrypt(Utf8(appId.Substring(0, 16)), Utf8(secret))).Substring(0, 16));
    }

    // Signs first and encrypts afterward. The envelope has only the members that the convention defines.
    public JObject Seal(JObject data)
    {
        var envelope = JObject.FromObject(new
        {
            appId, version = "2.0.1", encType = "SM4", signType = "SM2",
            timestamp = DateTime.UtcNow.AddHours(8).ToString("yyyyMMddHHmmss"), data,
        });
        envelope["signData"] = Convert.ToBase64String(crypto.Sign(SignedText(envelope)));
        envelope["encData"] = Hex(crypto.Encrypt(dataKey, Utf8(data.ToString(Formatting.None))));
        envelope.Remove("data");
        return envelope;
    }

    // Returns a response with its data. It throws unless the region has signed it for this request.
    public JObject Open(string response, JObject request)
    {
        var envelope = JObject.Parse(response);
        byte[] plain = crypto.Decrypt(dataKey, FromHex((string)envelope["encData"]));
        envelope["data"] = JObject.Parse(Encoding.UTF8.GetString(plain));
        if (!crypto.Verify(SignedText(envelope), Convert.FromBase64String((string)envelope["signData"])))
            throw new InvalidOperationException("The signature of the response is not valid.");
        string digest = Hex(crypto.Digest(Convert.FromBase64String((string)request["signData"])));
        if (!digest.Equals((string)envelope["requestDigest"], StringComparison.OrdinalIgnoreCase))
            throw new InvalidOperationException("The response belongs to another request.");
        return envelope;
    }

    byte[] SignedText(JObject envelope)
    {
        var pairs = envelope.Properties()
            .Where(member => !NotSigned.Contains(member.Name) && IsSigned(member.Value))
            .OrderBy(member => member.Name, StringComparer.OrdinalIgnoreCase)
            .Select(member => member.Name + "=" + Write(Canonical(member.Value)));
        return Utf8(string.Join("&", pairs) + "&key=" + secret);
    }

    static string Write(JToken value) => value is JValue ? (string)value : value.ToString(Formatting.None);

    // Null, an empty string and an empty list are not signed. An empty object is signed.
    static bool IsSigned(JToken value) => value is JObject || (value is JArray ? value.HasValues : value.ToString() != "");

    // Sorts the keys and turns every scalar into a string.
    static JToken Canonical(JToken value)
    {
        if (value is JObject)
            return new JObject(((JObject)value).Properties().Where(member => IsSigned(member.Value))
                .OrderBy(member => member.Name, StringComparer.Ordinal)
                .Select(member => new JProperty(member.Name, Canonical(member.Value))));
        if (value is JArray)
            return new JArray(value.Where(IsSigned).Select(Canonical));
        return value.Type == JTokenType.Boolean ? value.ToString().ToLowerInvariant() : value.ToString();
    }

    static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    public static string Hex(byte[] bytes) => BitConverter.ToString(bytes).Replace("-", "");

    public static byte[] FromHex(string hex) =>
        Enumerable.Range(0, hex.Length / 2).Select(i => Convert.ToByte(hex.Substring(2 * i, 2), 16)).ToArray();
}
