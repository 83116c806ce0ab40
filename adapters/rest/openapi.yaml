openapi: 3.1.0
jsonSchemaDialect: https://json-schema.org/draft/2020-12/schema
info:
  title: Core system behind a Gongji Gateway / 共济网关核心系统接口
  version: 1.1.0
  summary: >-
    The API that a region's core system provides to its gateway. The gateway uses it to pay from personal accounts. /
    统筹区核心系统向网关提供的接口，网关据此从个人账户支付。
  description: >-
    The gateway sends the requests, and the core system responds. docs/connect.md (English) and docs/connect.zh-CN.md
    (中文) explain the five rules that an implementation must follow. examples/core has two working implementations. Every
    call is a POST of a JSON document in UTF-8. Ignore fields that you do not know. Amounts are strings with two decimal
    places ("12.30"). Times are RFC 3339 with milliseconds and +08:00. Dates are YYYY-MM-DD in Beijing time. Personal
    data appears only in bodies. / 网关调用，核心系统响应； 五条规则见 docs/connect.zh-CN.md。所有调用均为 POST，UTF-8 编码的
    JSON；未知字段忽略；金额为两位小数的文本。
  license: {name: Apache-2.0, identifier: Apache-2.0}
servers:
  - url: https://core.example/gongji/v1
    description: The URL that the region sets in adapter.rest.url. / 网关配置项 adapter.rest.url 的地址。
security:
  - mutualTLS: []
  - tifSignature: []
  - caSignature: []
  - apiKey: []
paths:
  /capabilities:
    post:
      operationId: capabilities
      summary: List the capabilities / 能力
      description: >-
        The gateway calls this at startup. It does not accept a core system that neither remembers rejections nor makes
        releases final. / 网关启动时询问；既不记住拒绝、又不使解冻终局的系统不予接入。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Nothing'}
            examples:
              ask:
                value: {}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/Capabilities'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                holds:
                  value: {result: done, contract: 1, native_holds: true, remembers_refusals: true, release_is_final: true, premiums: true}
                accounts:
                  value: {result: done, contract: 1, native_holds: false, remembers_refusals: true, release_is_final: false}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /person:
    post:
      operationId: person
      summary: Verify an identity and read the account / 核对身份并查询账户
      description: >-
        This call changes nothing. / 不改变任何数据。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PersonQuestion'}
            examples:
              ask:
                value: {person: {id_type: "01", id_number: "110101199003070011", name: 测试甲}}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/Account'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                account:
                  value: {result: done, scheme: "310", status: "1", balance: "4084.00", held: "100.00", year: 2026, opening: "3000.00", provisional: false, credited: "1084.00"}
                short:
                  value: {result: done, scheme: "310", status: "1", balance: "4084.00", held: "0.00"}
                unknown:
                  value: {result: refused, reason: unknown_person}
                named:
                  value: {result: done, account: A-0017, scheme: "310", status: "1", balance: "4084.00", held: "0.00"}
                name:
                  value: {result: refused, reason: identity}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /hold:
    post:
      operationId: hold
      summary: Hold money / 冻结
      description: >-
        Holds the requested amount, or the available amount if that is less. The available amount is balance − held −
        floor, where floor is the minimum balance. The reference identifies the hold from then on. / 冻结
        amount，或底线以上的可用余额中较小者；可用额 = 余额 − 已冻结 − 底线。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/HoldQuestion'}
            examples:
              ask:
                value: {ref: h-1, not_after: "2026-12-18T10:00:30.000+08:00", person: {id_type: "01", id_number: "110101199003070011", name: 测试甲}, amount: "60.00", floor: "500.00"}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/Held'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                whole:
                  value: {result: done, ref: h-1, held: "60.00"}
                part:
                  value: {result: done, ref: h-1, held: "12.30"}
                balance:
                  value: {result: refused, ref: h-1, reason: balance}
                late:
                  value: {result: refused, ref: h-1, reason: late}
                dead:
                  value: {result: refused, ref: h-1, reason: released}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /capture:
    post:
      operationId: capture
      summary: Capture held money / 扣款
      description: >-
        Debits the amount from a hold, and releases the rest in the same operation. / 从冻结中扣除 amount，其余部分在同一动作中解冻。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CaptureQuestion'}
            examples:
              ask:
                value: {ref: h-1/c, not_after: "2026-12-18T10:00:30.000+08:00", hold: h-1, amount: "50.00"}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/Done'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                done:
                  value: {result: done, ref: h-1/c}
                never:
                  value: {result: refused, ref: h-1/c, reason: not_held}
                above:
                  value: {result: refused, ref: h-1/c, reason: above}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /release:
    post:
      operationId: release
      summary: Release a hold / 解冻
      description: >-
        Releases the held money and invalidates the hold's reference, even if that reference was never seen. /
        解冻并使该冻结号作废，从未见过的号也一样。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReleaseQuestion'}
            examples:
              ask:
                value: {ref: h-1/r, not_after: "2026-12-18T10:00:30.000+08:00", hold: h-1}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/Done'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                done:
                  value: {result: done, ref: h-1/r}
                captured:
                  value: {result: refused, ref: h-1/r, reason: captured, captured: "50.00"}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /refund:
    post:
      operationId: refund
      summary: Refund money / 退费
      description: >-
        Returns the amount from a captured hold to its account. / 从已扣款的冻结中退回 amount。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RefundQuestion'}
            examples:
              ask:
                value: {ref: r-1, not_after: "2026-12-18T10:00:30.000+08:00", hold: h-1, amount: "20.00"}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/Done'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                done:
                  value: {result: done, ref: r-1}
                closed:
                  value: {result: refused, ref: r-1, reason: account_closed}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /void:
    post:
      operationId: void
      summary: Invalidate a refund's reference / 作废退费号
      description: >-
        A refund with this reference that arrives later is rejected with the reason released. / 此后到达的同号退费以 released 拒绝。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/VoidQuestion'}
            examples:
              ask:
                value: {ref: r-1/v, not_after: "2026-12-18T10:00:30.000+08:00", refund: r-1}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/Done'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                done:
                  value: {result: done, ref: r-1/v}
                carried:
                  value: {result: refused, ref: r-1/v, reason: captured, captured: "20.00"}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /status:
    post:
      operationId: status
      summary: Read the status of a hold / 查询冻结
      description: >-
        ref is the hold's reference. The state none means that it was never seen. This state is not final, because the
        call may still arrive. / ref 为冻结号；none 表示从未见过，但调用可能仍在途中。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/StatusQuestion'}
            examples:
              ask:
                value: {ref: h-1}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/HoldState'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                captured:
                  value: {result: done, ref: h-1, state: captured, held: "60.00", captured: "50.00", refunded: "20.00"}
                refused:
                  value: {result: done, ref: h-1, state: refused, reason: balance}
                none:
                  value: {result: done, ref: h-1, state: none}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /entries:
    post:
      operationId: entries
      summary: List a day's movements / 当日流水
      description: >-
        Lists the movements of all accounts on one day (Beijing time), oldest first. A response has at most 1000. /
        某日（北京时间）全部账户的流水，按时间升序，每页至多 1000 条。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/EntriesQuestion'}
            examples:
              first:
                value: {day: "2026-12-18"}
              next:
                value: {day: "2026-12-18", cursor: "1000"}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/Entries'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                page:
                  value: {result: done, entries: [{seq: 7, time: "2026-12-18T10:00:01.250+08:00", kind: capture, ref: h-1, amount: "50.00", balance: "4034.00", held: "10.00"}], next: "1000"}
                end:
                  value: {result: done, entries: [], next: ""}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /premiums/find:
    post:
      operationId: premiums-find
      summary: Check whether a premium is paid / 查询保费是否已缴
      description: >-
        For core systems that declare premiums: true. / 仅适用于 premiums 为 true 的系统。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PremiumQuestion'}
            examples:
              ask:
                value: {person: {id_type: "01", id_number: "110101199003070011", name: 测试甲}, purpose: resident_premium, year: 2027}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/PremiumState'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                paid:
                  value: {result: done, paid: true}
                open:
                  value: {result: done, paid: false}
                due:
                  value: {result: done, paid: false, premium_due: "430.00"}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /premiums/pay:
    post:
      operationId: premiums-pay
      summary: Register a premium as paid / 登记保费已缴
      description: >-
        A premium is registered only once for a person, purpose and year, regardless of who pays. Rejections must always
        be remembered. / 同一人、同一用途、同一年度仅登记一次；拒绝必须记住。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PremiumPayment'}
            examples:
              ask:
                value: {ref: p-1, not_after: "2026-12-18T10:00:30.000+08:00", person: {id_type: "01", id_number: "110101199003070011", name: 测试甲}, purpose: resident_premium, year: 2027, amount: "400.00"}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/Done'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                done:
                  value: {result: done, ref: p-1}
                twice:
                  value: {result: refused, ref: p-1, reason: premium_paid}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /take:
    post:
      operationId: take
      summary: Debit an account immediately / 直接扣款
      description: >-
        For core systems that declare native_holds: false. Debits the whole amount. / 仅适用于 native_holds 为 false 的系统；从余额中全额扣除。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Transfer'}
            examples:
              ask:
                value: {ref: t-1, account: A-0017, amount: "50.00"}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/Done'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                done:
                  value: {result: done, ref: t-1}
                balance:
                  value: {result: refused, ref: t-1, reason: balance}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /give:
    post:
      operationId: give
      summary: Credit an account immediately / 直接入账
      description: >-
        For core systems that declare native_holds: false. Credits the amount, regardless of the insurance status. /
        仅适用于 native_holds 为 false 的系统；入账不受参保状态限制。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Transfer'}
            examples:
              ask:
                value: {ref: g-1, account: A-0017, amount: "50.00"}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/Done'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                done:
                  value: {result: done, ref: g-1}
                closed:
                  value: {result: refused, ref: g-1, reason: account_closed}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /transfer:
    post:
      operationId: transfer
      summary: Read the status of a take or give / 查询扣款或入账
      description: >-
        For core systems that declare native_holds: false. The state none means that the reference was never seen. This
        state is not final. / 仅适用于 native_holds 为 false 的系统；none 表示从未见过，不作为最终结论。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/TransferQuestion'}
            examples:
              ask:
                value: {ref: t-1, direction: take}
      responses:
        '200':
          description: Done, or permanently rejected. / 已办理，或永久拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/TransferState'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                carried:
                  value: {result: done, ref: t-1, state: done}
                refused:
                  value: {result: done, ref: t-1, state: refused}
                none:
                  value: {result: done, ref: t-1, state: none}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /holds/open:
    post:
      operationId: holds-open
      summary: List the open holds (optional) / 未了结的冻结（可选）
      description: >-
        For core systems that declare open_holds. Lists the holds that are neither captured nor released, in the byte
        order of their references, at most 1000 in a response. / 仅适用于声明 open_holds 的系统。按流水号的字节顺序列出既未扣款也未解冻的冻结，每页至多 1000
        条。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/OpenHoldsQuestion'}
            examples:
              first:
                value: {}
              next:
                value: {cursor: h-1}
      responses:
        '200':
          description: Done, or rejected. / 已办理，或拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/OpenHolds'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                page:
                  value: {result: done, holds: [{ref: h-1, held: "60.00", time: "2026-12-18T10:00:01.250+08:00"}], next: h-1}
                end:
                  value: {result: done, holds: [], next: ""}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /generation/find:
    post:
      operationId: generation-find
      summary: Read the generation (optional) / 查询代次（可选）
      description: >-
        For core systems that declare generations. The gateway calls it about once a second. /
        仅适用于声明 generations 的系统。网关约每秒调用一次。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Nothing'}
            examples:
              ask:
                value: {}
      responses:
        '200':
          description: Done, or rejected. / 已办理，或拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/GenerationState'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                recorded:
                  value: {result: done, history: 5f0c1e7a, number: 2}
                none:
                  value: {result: done, history: "", number: 0}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
  /generation/raise:
    post:
      operationId: generation-raise
      summary: Record a generation (optional) / 登记代次（可选）
      description: >-
        For core systems that declare generations. Keep the first history and the highest number. For a lower number,
        respond with done and change nothing. Reject a different history with the reason conflict. / 仅适用于声明 generations
        的系统。保存首个历史编号和最大代次；较小的代次返回 done 但不作改动；其他历史编号以 conflict 拒绝。
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Generation'}
            examples:
              ask:
                value: {history: 5f0c1e7a, number: 2}
      responses:
        '200':
          description: Done, or rejected. / 已办理，或拒绝。
          content:
            application/json:
              schema:
                oneOf: [{$ref: '#/components/schemas/Recorded'}, {$ref: '#/components/schemas/Refused'}]
              examples:
                done:
                  value: {result: done}
                other:
                  value: {result: refused, reason: conflict}
        '503': {$ref: '#/components/responses/Busy'}
        default: {$ref: '#/components/responses/Unknown'}
components:
  securitySchemes:
    mutualTLS: {type: mutualTLS, description: The gateway presents a certificate from a CA that you choose. / 双向 TLS。}
    tifSignature:
      type: apiKey
      in: header
      name: x-tif-signature
      description: >-
        With x-tif-paasid, x-tif-timestamp (Unix seconds) and x-tif-nonce: lower-case hex of
        SHA-256(timestamp ‖ token ‖ nonce ‖ timestamp). / 时间戳（秒）、令牌、随机数、时间戳依次相连，取 SHA-256 小写十六进制。
    caSignature:
      type: apiKey
      in: header
      name: x-ca-signature
      description: >-
        With x-ca-key: Unix seconds, a colon, and upper-case hex of HMAC-SM3(secret, seconds ‖ LF ‖ body). /
        秒数、冒号、HMAC-SM3（秒数、换行、报文体）的大写十六进制。
    apiKey: {type: apiKey, in: header, name: apikey, description: A fixed key. / 固定密钥。}
  responses:
    Busy:
      description: >-
        The call was not executed and never will be. Send this response only if processing has not started. Any other
        response with this status counts as an unknown outcome. / 本次调用未办理且不会办理；仅在完全未开始时才可如此响应。
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Busy'}
          examples:
            busy:
              value: {result: busy}
    Unknown:
      description: >-
        Any other response is an unknown outcome. The gateway retries the call with the same reference until it is done
        or rejected. / 其余响应一律视为结果未知，网关以同一流水号重复调用，直到办理或拒绝。
  schemas:
    Amount:
      type: string
      description: Yuan with two decimal places, at most 999999999999.99. / 元，两位小数。
      pattern: '^(0|[1-9][0-9]{0,11})\.[0-9]{2}$'
    Ref:
      type: string
      description: >-
        The caller's reference, 1 to 64 bytes. Holds, captures, releases, refunds, voids and premiums have separate
        namespaces, so the same string may be used in each. / 调用方流水号，各类调用分别计号。
      minLength: 1
      maxLength: 64
    Time:
      type: string
      format: date-time
      pattern: '^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$'
    NotAfter:
      $ref: '#/components/schemas/Time'
      description: >-
        The deadline of the call. A call that would first be executed after this time is rejected with the reason late,
        and the rejection is remembered. The deadline is not part of the content. If it is missing, there is no
        deadline. / 晚于此刻才首次到达的调用以 late 拒绝并记住；不属于调用内容。
    Day: {type: string, format: date, pattern: '^\d{4}-\d\d-\d\d$'}
    Person:
      type: object
      required: [id_type, id_number, name]
      properties:
        id_type:
          type: string
          description: >-
            As in the national code table psn_cert_type: 01 is a resident identity card, 04 to 08 are permits and
            passports. A birth certificate has the code that the region's rules name. /
            同国家字典 psn_cert_type：01 居民身份证，04 至 08 为通行证、居留证与护照；出生医学证明使用本统筹区规则指定的代码。
        id_number: {type: string, description: "Letters are upper case. / 字母大写。"}
        name:
          type: string
          description: >-
            The parts of a name are separated by U+00B7 (买买提·吐尔逊), without spaces around it. Your records may use a
            different spelling, so remove spaces and normalize the separator before you compare. / 姓名间隔号为
            U+00B7；贵方记录可能写法不同，比较时请去除空格并统一间隔号。
    Reason:
      description: >-
        unknown_person: the person has no account. identity: the name does not match the identity number. balance: no
        money is available above the minimum balance. insured_status: the insurance status is not normal. scheme: the
        person is not in the required scheme. account_closed: the account no longer accepts money. released: the
        reference was invalidated. captured: the operation was already executed, and the field captured has the amount.
        not_held: the hold was never placed. above: the amount exceeds the hold, or the captured amount that is not yet
        refunded. late: not_after has passed. conflict: the reference was reused with different content. premium_paid:
        the premium was paid under another reference. invalid: a field is missing or invalid. This is the only rejection
        that does not have to be remembered. / unknown_person 查无此人；identity 姓名与证件不符；balance 底线以上无可用余额；insured_status
        参保状态不正常；scheme 险种不符； account_closed 账户已注销；released 流水号已作废；captured 已办理，金额见 captured；not_held 从未冻结；above
        超出冻结额或可退额； late 已超过 not_after；conflict 流水号相同而内容不同；premium_paid 保费已由其他流水号缴纳；invalid 字段缺失或有误，唯一无需记住的拒绝。
      enum: [unknown_person, identity, balance, insured_status, scheme, account_closed, released, captured, not_held, above,
             late, conflict, premium_paid, invalid]
    Refused:
      type: object
      description: A final rejection. ref is the reference of the call, if it has one. / 终局拒绝。
      required: [result, reason]
      properties:
        result: {const: refused}
        ref: {$ref: '#/components/schemas/Ref'}
        reason: {$ref: '#/components/schemas/Reason'}
        captured: {$ref: '#/components/schemas/Amount', description: "The amount that was captured or refunded. Only with the reason captured. / 已扣或已退金额，仅随 captured 返回。"}
      if: {properties: {reason: {const: captured}}}
      then: {required: [captured]}
    Busy:
      type: object
      required: [result]
      properties: {result: {const: busy}}
    Done:
      type: object
      required: [result, ref]
      properties:
        result: {const: done}
        ref: {$ref: '#/components/schemas/Ref', description: The reference of the call. / 与调用相同。}
    Held:
      type: object
      required: [result, ref, held]
      properties:
        result: {const: done}
        ref: {$ref: '#/components/schemas/Ref'}
        held: {$ref: '#/components/schemas/Amount', description: The amount held. It is at least 0.01. / 实际冻结额。}
    Nothing: {type: object}
    Capabilities:
      type: object
      required: [result, contract, native_holds, remembers_refusals, release_is_final]
      properties:
        result: {const: done}
        contract: {const: 1, description: The version of this contract. / 本接口版本。}
        native_holds: {type: boolean, description: The system supports holds. / 系统自身支持冻结。}
        remembers_refusals: {type: boolean, description: The system also follows rule 1 for rejections. / 规则一对拒绝同样成立。}
        release_is_final: {type: boolean, description: The system follows rule 2. / 规则二成立。}
        premiums: {type: boolean, default: false}
        open_holds: {type: boolean, default: false, description: The system offers holds/open. / 提供 holds/open。}
        generations: {type: boolean, default: false, description: The system offers both generation calls. / 提供两个代次接口。}
    PersonQuestion:
      type: object
      required: [person]
      properties: {person: {$ref: '#/components/schemas/Person'}}
    Account:
      type: object
      required: [result, scheme, status, balance, held]
      properties:
        result: {const: done}
        account:
          description: >-
            The account's permanent ID, which stays after a new identity number and must not be one. core check
            requires it, and take and give receive it. / 账户的永久标识，证件号码变更后也不变，不得为证件号码；core check 要求返回，take 和 give 也使用它。
          $ref: '#/components/schemas/Ref'
        scheme: {type: string, description: "310 employees, 390 residents. / 310 职工，390 居民。", pattern: '^[0-9]{1,5}$'}
        status: {type: string, description: "1 normal, 2 suspended, 4 terminated. / 1 正常，2 暂停，4 终止。", pattern: '^[0-9]{1,3}$'}
        balance: {$ref: '#/components/schemas/Amount', description: Holds do not reduce it. / 未扣减冻结。}
        held: {$ref: '#/components/schemas/Amount', description: The sum of the open holds. / 未了结的冻结总额。}
        year: {type: integer, description: "The benefit year that opening belongs to. If the region's rule year_starts is not 01-01, give the calendar year in which the benefit year starts. / 医保年度。规则 year_starts 不是 01-01 时，填该年度起始日所在的年份。"}
        opening: {$ref: '#/components/schemas/Amount', description: "The balance at the start of that year, or 0.00 for a newer account. Rules with an annual share require it. / 年初余额，年内新开的账户为 0.00。规则设有年度比例时必须返回。"}
        provisional: {type: boolean, default: false, description: The opening balance is not published yet. / 年初余额尚未公布。}
        credited: {$ref: '#/components/schemas/Amount', description: "The amount credited since the opening balance, excluding refunds. The rule carried_over_only requires it. / 年内划入，不含退费。规则设有 carried_over_only 时必须返回。"}
      dependentRequired: {year: [opening], opening: [year]}
    HoldQuestion:
      type: object
      required: [ref, person, amount, floor]
      properties:
        ref: {$ref: '#/components/schemas/Ref'}
        not_after: {$ref: '#/components/schemas/NotAfter'}
        person: {$ref: '#/components/schemas/Person'}
        amount: {$ref: '#/components/schemas/Amount'}
        floor: {$ref: '#/components/schemas/Amount', description: The minimum balance that must stay in the account. / 账户必须保留的金额。}
    CaptureQuestion:
      type: object
      required: [ref, hold, amount]
      properties:
        ref: {$ref: '#/components/schemas/Ref'}
        not_after: {$ref: '#/components/schemas/NotAfter'}
        hold: {$ref: '#/components/schemas/Ref'}
        amount: {$ref: '#/components/schemas/Amount'}
    ReleaseQuestion:
      type: object
      required: [ref, hold]
      properties:
        ref: {$ref: '#/components/schemas/Ref'}
        not_after: {$ref: '#/components/schemas/NotAfter'}
        hold: {$ref: '#/components/schemas/Ref'}
    RefundQuestion: {$ref: '#/components/schemas/CaptureQuestion'}
    VoidQuestion:
      type: object
      required: [ref, refund]
      properties:
        ref: {$ref: '#/components/schemas/Ref'}
        not_after: {$ref: '#/components/schemas/NotAfter'}
        refund: {$ref: '#/components/schemas/Ref'}
    StatusQuestion:
      type: object
      required: [ref]
      properties: {ref: {$ref: '#/components/schemas/Ref'}}
    HoldState:
      type: object
      required: [result, ref, state]
      properties:
        result: {const: done}
        ref: {$ref: '#/components/schemas/Ref'}
        state: {enum: [none, open, captured, released, refused]}
        held: {$ref: '#/components/schemas/Amount', description: "The amount that was held. Capture and release do not change it. / 冻结额，扣款或解冻后不变。"}
        captured: {$ref: '#/components/schemas/Amount'}
        refunded: {$ref: '#/components/schemas/Amount'}
        reason: {$ref: '#/components/schemas/Reason', description: The reason why the hold was rejected. / 冻结被拒绝的原因。}
    EntriesQuestion:
      type: object
      required: [day]
      properties:
        day: {$ref: '#/components/schemas/Day'}
        cursor: {type: string, description: The next of the previous response. It is missing for the first page. / 上一页的 next。}
    Entries:
      type: object
      required: [result, entries, next]
      properties:
        result: {const: done}
        entries: {type: array, maxItems: 1000, items: {$ref: '#/components/schemas/Entry'}}
        next: {type: string, description: Empty on the last page. / 末页为空。}
    Entry:
      type: object
      required: [seq, time, kind, ref, amount, balance, held]
      properties:
        seq: {type: integer, minimum: 1, description: "1, 2, 3, … within its account. / 该账户内的序号。"}
        time: {$ref: '#/components/schemas/Time'}
        kind:
          description: >-
            hold raises held. capture lowers balance and held. release lowers held. refund and credit raise balance. A
            partial capture is two entries, the capture and the release of the rest. / 部分扣款记两条：扣款与其余部分的解冻。
          enum: [hold, capture, release, refund, credit]
        ref: {$ref: '#/components/schemas/Ref', description: "The reference of the hold (hold, capture, release), the refund or the credit. / 冻结、退费或入账的流水号。"}
        amount: {$ref: '#/components/schemas/Amount'}
        balance: {$ref: '#/components/schemas/Amount', description: After the movement. / 变动后。}
        held: {$ref: '#/components/schemas/Amount', description: After the movement. / 变动后。}
    PremiumQuestion:
      type: object
      required: [person, purpose, year]
      properties:
        person: {$ref: '#/components/schemas/Person'}
        purpose: {enum: [resident_premium, ltc_premium]}
        year: {type: integer, minimum: 1900, maximum: 9999, description: The insured year. / 参保年度。}
    PremiumState:
      type: object
      required: [result, paid]
      properties:
        result: {const: done}
        paid: {type: boolean}
        premium_due:
          $ref: '#/components/schemas/Amount'
          description: >-
            What the person owes for the insured year after subsidies. 0.00 collects nothing. If it is missing, the
            region's rules state the amount. It is ignored if the premium is paid. /
            此人该参保年度扣除资助后的应缴金额。0.00 表示不扣款；缺省时按统筹区规则的金额；已缴时忽略。
    PremiumPayment:
      type: object
      required: [ref, person, purpose, year, amount]
      properties:
        ref: {$ref: '#/components/schemas/Ref'}
        not_after: {$ref: '#/components/schemas/NotAfter'}
        person: {$ref: '#/components/schemas/Person'}
        purpose: {enum: [resident_premium, ltc_premium]}
        year: {type: integer, minimum: 1900, maximum: 9999}
        amount: {$ref: '#/components/schemas/Amount'}
    Transfer:
      type: object
      required: [ref, account, amount]
      properties:
        ref: {$ref: '#/components/schemas/Ref'}
        account: {$ref: '#/components/schemas/Ref', description: The account name that the person call returned. / 由 person 返回。}
        amount: {$ref: '#/components/schemas/Amount'}
    TransferQuestion:
      type: object
      required: [ref, direction]
      properties:
        ref: {$ref: '#/components/schemas/Ref'}
        direction: {enum: [take, give]}
    TransferState:
      type: object
      required: [result, ref, state]
      properties:
        result: {const: done}
        ref: {$ref: '#/components/schemas/Ref'}
        state: {enum: [none, done, refused]}
    OpenHoldsQuestion:
      type: object
      properties:
        cursor: {type: string, description: The next of the previous response. / 上一页的 next。}
    OpenHolds:
      type: object
      required: [result, holds, next]
      properties:
        result: {const: done}
        holds:
          type: array
          maxItems: 1000
          items:
            type: object
            required: [ref, held, time]
            properties:
              ref: {$ref: '#/components/schemas/Ref'}
              held: {$ref: '#/components/schemas/Amount'}
              time: {$ref: '#/components/schemas/Time', description: When the hold was placed. / 冻结时间。}
        next: {type: string, description: Empty on the last page. / 末页为空。}
    Generation:
      type: object
      required: [history, number]
      properties:
        history: {$ref: '#/components/schemas/Ref', description: The random id of the region's history. / 统筹区的随机历史编号。}
        number: {type: integer, minimum: 0, maximum: 9007199254740991, description: Increases with each recovery. / 每次恢复后递增。}
    GenerationState:
      type: object
      required: [result, history, number]
      properties:
        result: {const: done}
        history: {type: string, maxLength: 64, description: Empty if nothing is recorded. / 尚未登记时为空。}
        number: {type: integer, minimum: 0, maximum: 9007199254740991}
    Recorded:
      type: object
      required: [result]
      properties: {result: {const: done}}
