// Creates a grant, settles a bill and reverses it through the national envelope, in Shanghai of the testnet.
using System;
using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using System.Threading;
using Newtonsoft.Json;
using Newtonsoft.Json.Linq;

static class Program
{
    static string node;
    static Envelope app, hospital;

    static int Main(string[] args)
    {
        if (args.Length != 8)
        {
            Console.Error.WriteLine("arguments: NODE APP_ID APP_SECRET KEY_FILE REGION_KEY HIS_ID HIS_SECRET HIS_KEY_FILE");
            return 2;
        }
        node = args[0];
        app = new Envelope(args[1], args[2], new ShangMi(args[3], Convert.FromBase64String(args[4])));
        hospital = new Envelope(args[5], args[6], new ShangMi(args[7], Convert.FromBase64String(args[4])));
        string today = DateTime.UtcNow.AddHours(8).ToString("yyyy-MM-dd");
        var payer = new { id_type = "01", id_number = "310105196710056218", name = "张梓萱", region = "310000" };
        var patient = new { id_type = "01", id_number = "310105195112103577", name = "张海燕", region = "310000" };

        JToken text = Call("getCommitment", new { });
        JToken grant = Call("createGrant", new
        {
            request_id = NewId(), payer, beneficiary = patient, relation = "parent", channel = "portal", valid_from = today,
            valid_until = "", proofs = new object[0],
            consent = new { version = text["version"], digest = text["digest"], signature = "c2lnbmVk" },
        });
        Console.WriteLine("grant {0}", grant["status"]);

        var stored = new
        {
            request_id = NewId(), beneficiary = patient, purpose = "outpatient", visit_id = NewId(), visit_date = today,
            credential = new { type = "e_credential", holder_id_number = patient.id_number },
            institution = new { code = "H31000000001", kind = "hospital" },
            bill = new { id = NewId(), total = "50.00", fund_paid = "30.00", self_borne = "20.00" },
            amount = "20.00", allow_partial = "false",
        };
        JToken paid = Finish("settlePayment", stored);
        Console.WriteLine("settle {0} {1} cash {2}", paid["result"], paid["relatives_paid"], paid["cash_due"]);

        JToken payment_id = paid["payment"]["payment_id"];
        JToken read = Call("getPayment", new { payment_id });
        Console.WriteLine("read {0} {1}", read["held"], Regex.Replace((string)read["created"], "[0-9]", "0"));
        JObject late = Send("cancelPayment", new { operation = "cancelPayment", payment_id, request_id = NewId() });
        Console.WriteLine("cancel {0} {1}", late["code"].ToString(Formatting.None), late["data"]["code"]);

        JToken reversed = Finish("reversePayment", stored);
        Console.WriteLine("reverse {0} {1}", reversed["result"], reversed["relatives_paid"]);
        JToken ended = Call("revokeGrant", new { operation = "revokeGrant", grant_id = grant["grant_id"], request_id = NewId() });
        Console.WriteLine("grant {0}", ended["status"]);
        return 0;
    }

    // A real platform stores each request ID with its request before it sends the request.
    static string NewId() => Guid.NewGuid().ToString("N");

    // Sends a stored request until its result is final. Both calls take the same data, so it must name the operation.
    static JToken Finish(string operation, object stored)
    {
        JObject data = JObject.FromObject(stored);
        data["operation"] = operation;
        for (int tries = 0; tries < 30; tries++)
        {
            JToken result = Call(operation, data);
            if ((bool)result["final"])
                return result;
            Thread.Sleep(1000);
        }
        throw new InvalidOperationException(operation + " is still pending.");
    }

    static JToken Call(string operation, object data)
    {
        JObject response = Send(operation, data);
        if ((int)response["code"] != 0)
            throw new InvalidOperationException(operation + " was rejected: " + response["data"]);
        return response["data"];
    }

    // WebClient throws for an HTTP error status. The outcome is then unknown, and a real platform retries the request.
    static JObject Send(string operation, object data)
    {
        Envelope envelope = operation.EndsWith("Grant") ? app : hospital;
        JObject request = envelope.Seal(JObject.FromObject(data));
        using (var web = new WebClient { Encoding = new UTF8Encoding(false), Proxy = null })
        {
            web.Headers[HttpRequestHeader.ContentType] = "application/json";
            JObject response = envelope.Open(web.UploadString(node + "/national/v1/" + operation, request.ToString()), request);
            if ((string)response["operation"] != operation)
                throw new InvalidOperationException("The response belongs to another operation.");
            return response;
        }
    }
}
