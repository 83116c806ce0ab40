// The fields of the platform API that the page uses (see docs/api.md), and the documents of the demo server.
declare namespace api {
  interface Person { id_type?: string; id_number: string; name: string; region: string }
  interface Problem { code?: string; detail: string; detail_zh: string; outcome?: string; retryable?: boolean }
  interface Reason { code: string; message: string; message_zh: string; region?: string }
  interface Commitment { version: string; digest: string; text: string; text_zh: string }
  interface Grant {
    grant_id: string; status: string; relation: string; funding: string; payer: Person; beneficiary: Person;
    limit_left?: string; per_payment_limit?: string; monthly_limit?: string; annual_limit?: string; reason?: Reason;
  }
  interface Quota { balance: string; held: string; left: string }
  interface TopUp { status: string; amount: string; code?: string }
  interface Row {
    kind: string; time: string; status: string; amount: string; refunded?: string;
    institution?: { code: string; name?: string }; shares: { counterparty: Person; amount: string }[];
  }
  interface Statement { rows?: Row[]; next_cursor?: string; missing?: string[] }
  interface Leg {
    payer: Person; region: string; status: string; amount: string; captured: string; refunded: string;
    limited_by?: string;
  }
  interface Payment {
    payment_id: string; status: string; amount: string; held: string; captured: string; refunded: string;
    cash_due: string; decide_by?: string; legs: Leg[]; declines: Reason[];
  }
  interface PaymentRequest { request_id: string; amount: string; institution: { code: string } }
  interface BillResult {
    result: string; final: boolean; cash_due?: string; relatives_paid?: string; message: string; message_zh: string;
    payment?: Payment;
  }
  interface Refund { refund_id: string; status: string; amount: string; reason: string; code?: string }
  interface TraceEvent {
    time: string; region: string; node: string; what: string; to_state: string; message_id?: string;
    signed_by?: string; verified?: boolean;
  }
  interface Trace { events: TraceEvent[]; missing?: string[] }

  interface Region { code: string; name: string; name_zh: string; nodes: { id: string; api: string; admin: string }[] }
  interface Institution { code: string; name: string; kind: string; region: string; purposes: string[] }
  interface Setup {
    regions: Region[]; patient: Person; payers: [Person, Person]; institutions: Institution[]; federation: string;
    can_check: boolean; can_advance: boolean; now: string;
  }
  interface ClosedDay { day: string; sums: { payable: string }; proof: { signatures: unknown[] } }
  interface Transfer { from: string; to: string; amount: string; state: string }
  interface Round { transfers?: Transfer[]; pairs?: { peer: string; days?: ClosedDay[] }[] }
  interface Clearing { region: string; month: string; rounds?: Round[] }
  interface NodeState { id: string; role: string; starts_in: number }
}
