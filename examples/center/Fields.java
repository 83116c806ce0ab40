import cn.hutool.core.map.MapUtil;
import cn.hutool.json.JSONObject;
import java.math.BigDecimal;
import java.util.Map;

/** Translates between the national fields and those of the gateway. */
final class Fields {
  private static final Map<String, String> CREDENTIALS = MapUtil.builder("01", "e_credential")
      .put("02", "id_card").put("03", "social_card").build();
  /** Complete this table from your province's dictionary of med_type. */
  private static final Map<String, String> PURPOSES = MapUtil.builder("11", "outpatient")
      .put("13", "emergency").put("14", "chronic").put("21", "inpatient").put("41", "drug").build();

  private Fields() {}

  /** Returns what the patient still owes after the fund and the patient's own account have paid. */
  static BigDecimal amount(JSONObject in) {
    return money(in, "psn_part_amt").subtract(money(in, "acct_pay"));
  }

  /** Reports whether the center asks relatives to pay. */
  static boolean usesRelatives(JSONObject in) {
    return "1".equals(in.getStr("acct_used_flag")) && amount(in).signum() > 0
        && CREDENTIALS.containsKey(in.getStr("mdtrt_cert_type")) && PURPOSES.containsKey(in.getStr("med_type"));
  }

  /** Returns the body of a quote or a payment. It never has the token of an e-credential. */
  static String request(JSONObject in, String billId) {
    String institution = in.getStr("fixmedins_code");
    return new JSONObject()
        .set("request_id", in.getStr("msgid"))
        .set("beneficiary", new JSONObject()
            .set("id_type", in.getStr("psn_cert_type"))
            .set("id_number", in.getStr("certno"))
            .set("name", in.getStr("psn_name"))
            .set("region", in.getStr("insuplc_admdvs")))
        .set("credential", new JSONObject()
            .set("type", CREDENTIALS.get(in.getStr("mdtrt_cert_type")))
            .set("holder_id_number", in.getStr("holder_certno"))
            .set("remote_use", in.getBool("remote_use", false)))
        .set("institution", new JSONObject()
            .set("code", institution)
            .set("kind", institution.startsWith("P") ? "pharmacy" : "hospital"))
        .set("purpose", PURPOSES.get(in.getStr("med_type")))
        .set("visit_id", in.getStr("mdtrt_id"))
        .set("visit_date", in.getStr("begntime").substring(0, 10))
        .set("bill", new JSONObject()
            .set("id", billId)
            .set("total", money(in, "fund_pay_sumamt").add(money(in, "psn_part_amt")).toString())
            .set("fund_paid", money(in, "fund_pay_sumamt").toString())
            .set("self_borne", money(in, "psn_part_amt").toString())
            .set("own_account_paid", money(in, "acct_pay").toString()))
        .set("amount", amount(in).toString())
        .set("allow_partial", in.getBool("allow_partial", true))
        .toString();
  }

  /** Returns the two amounts that the center adds to its response. */
  static JSONObject response(BigDecimal relatives, BigDecimal cash) {
    return new JSONObject()
        .set("acct_mulaid_pay", relatives.setScale(2).toString())
        .set("psn_cash_pay", cash.setScale(2).toString());
  }

  /** Reads an amount with exactly two decimal places. It throws rather than round. */
  static BigDecimal money(JSONObject object, String name) {
    return new BigDecimal(object.getStr(name)).setScale(2);
  }
}
