// A client for the platform API, written as a reference. It follows "Handle errors and retries" in docs/platforms.md:
//
//   1. A write gets its request ID once, when the user opens the form, and not when the user presses the button.
//   2. The request is saved before it is sent, so that it survives a restart (here, a reload of the page).
//   3. After a lost response or an unknown outcome, the same request goes to the next node, with the same ID.
//   4. Until the outcome is known, no other write can start.
//
// A bill needs less: cashier.js stores its request, and repeats settle or reverse until the result is final.
//
// A production platform also signs each attempt (docs/platforms.md), and keeps its requests in a database.

/** A payment request can take 25 s. */
const attemptTimeout = 35e3;
/** How long a write is retried before the user has to ask for more attempts. */
const writePatience = 90e3;
const backoffFirst = 50;
const backoffMax = 2e3;
/** How many calls, and how many attempts of each, are kept for display. */
const callsMax = 40;
const attemptsMax = 12;

/**
 * @typedef {object} Request
 * @property {string} region the code of the region that is responsible
 * @property {string} method
 * @property {string} path
 * @property {object} [body]
 * @property {string} [repeatWhile] a status in the response that means "send the same request again later"
 *
 * @typedef {object} Attempt
 * @property {string} node
 * @property {number} status 0 if no valid response arrived
 * @property {any} [document] the body of the response
 * @property {boolean} [replay] whether an earlier attempt had already taken effect
 * @property {number} [retryAfter] in milliseconds
 *
 * @typedef {{ request: Request, attempts: Attempt[], count: number, write: boolean, time: number }} Call
 */

/** Returns an ID that no other request has. */
export const newId = () => crypto.randomUUID();

/** The gateway rejected the request, and the request had no effect. */
export class Rejected extends Error {
  /** @param {api.Problem} problem */
  constructor(problem) {
    super(problem.detail);
    this.problem = problem;
  }
}

/** No final response arrived. A write may have taken effect, so it must never be sent with a new ID. */
export class NoResponse extends Error {}

/**
 * Sends a request to one node, once.
 * @type {(node: string, request: Request) => Promise<Attempt>}
 */
async function sendOnce(node, { method, path, body }) {
  const call = newId(); // unlike the request ID, this is new for each attempt
  try {
    const response = await fetch(`nodes/${node}${path}`, {
      method,
      headers: { "Content-Type": "application/json", "Gongji-Call": call },
      body: body ? JSON.stringify(body) : null,
      signal: AbortSignal.timeout(attemptTimeout),
    });
    const document = await response.json();
    // A response without the echo comes from a proxy or belongs to another request. It says nothing about the outcome.
    if (response.headers.get("Gongji-Call") !== call) return { node, status: 0 };
    const replay = response.headers.get("Idempotent-Replay") === "true";
    const retryAfter = 1000 * Number(response.headers.get("Retry-After")) || 0;
    return { node, status: response.status, document, replay, retryAfter };
  } catch {
    return { node, status: 0 };
  }
}

/** @param {Attempt} attempt */
export const succeeded = ({ status }) => status >= 200 && status < 300;

/** Reports whether a retry would get the same error. @param {Attempt} attempt */
export const isFinalError = ({ status, document }) =>
  status >= 400 && !document.retryable && document.outcome !== "unknown";

/** Waits before a retry. @type {(attempt: Attempt, delay: number) => Promise<void>} */
const pauseAfter = (attempt, delay) =>
  new Promise((resolve) => setTimeout(resolve, Math.max(delay, attempt.retryAfter ?? 0)));

/** The connection of one platform to the regions. */
export class Platform {
  /** The latest calls, newest first. @type {Call[]} */
  calls = [];
  /** The index of the node that responded last, by region. @type {Record<string, number>} */
  #preferred = {};
  #key;
  #regions;
  #changed;

  /**
   * @param {string} key under which the open write is saved
   * @param {api.Region[]} regions
   * @param {() => void} changed is called after each attempt
   */
  constructor(key, regions, changed) {
    this.#key = key;
    this.#regions = regions;
    this.#changed = changed;
  }

  /** The write whose outcome is not known yet. @returns {{ action: string, request: Request } | null} */
  get pending() {
    return JSON.parse(sessionStorage.getItem(this.#key) ?? "null");
  }

  /** Saves a write for `finish` to send. @param {string} action @param {Request} request */
  begin(action, request) {
    if (this.pending) throw new Error("The outcome of the previous write is not known yet.");
    sessionStorage.setItem(this.#key, JSON.stringify({ action, request }));
  }

  /** Sends the saved write until its outcome is known. After NoResponse it stays saved: call `finish` again. */
  async finish() {
    const request = this.pending?.request;
    if (!request) throw new Error("There is no write to send.");
    const call = this.#remember(request, true);
    const deadline = Date.now() + writePatience;
    for (let delay = backoffFirst; Date.now() < deadline; delay = Math.min(2 * delay, backoffMax)) {
      const attempt = await this.#attempt(call);
      const done = succeeded(attempt) && !(request.repeatWhile && attempt.document.status === request.repeatWhile);
      // 401 and 403 come before the gateway looks at the request ID, so an earlier attempt may have taken effect.
      if (done || (isFinalError(attempt) && ![401, 403].includes(attempt.status))) {
        sessionStorage.removeItem(this.#key);
        if (done) return attempt.document;
        throw new Rejected(attempt.document);
      }
      await pauseAfter(attempt, delay);
    }
    throw new NoResponse();
  }

  /**
   * Repeats a request that the caller has stored. Other writes need not wait for it.
   * @param {Request} request
   * @param {() => boolean} isWanted says whether the caller still needs a response
   * @param {(attempt: Attempt) => void} report receives each attempt that ends while a response is wanted
   */
  async repeat(request, isWanted, report) {
    const call = this.#remember(request, true);
    for (let delay = backoffFirst; isWanted(); delay = Math.min(2 * delay, backoffMax)) {
      const attempt = await this.#attempt(call);
      if (isWanted()) report(attempt);
      await pauseAfter(attempt, delay);
    }
  }

  /**
   * Sends a request that changes nothing. It needs no request ID, and it tries each node once.
   * @param {string} region
   * @param {string} path
   * @param {object} [body] searches are POST requests, so that no identity number appears in a URL
   */
  async read(region, path, body) {
    const call = this.#remember({ region, method: body ? "POST" : "GET", path, body }, false);
    for (const _ of this.#nodesOf(region)) {
      const attempt = await this.#attempt(call);
      if (succeeded(attempt)) return attempt.document;
      if (isFinalError(attempt)) throw new Rejected(attempt.document);
    }
    throw new NoResponse();
  }

  /** @param {string} region */
  #nodesOf(region) {
    return this.#regions.find((r) => r.code === region)?.nodes ?? [];
  }

  /** Any node of a region accepts a request. After a failure, the next node is tried. @param {Call} call */
  async #attempt(call) {
    const { region } = call.request;
    const nodes = this.#nodesOf(region);
    const index = this.#preferred[region] ?? 0;
    const attempt = await sendOnce(nodes[index]?.id ?? "", call.request);
    if (attempt.status === 0 || attempt.status >= 500) this.#preferred[region] = (index + 1) % nodes.length;
    call.attempts = [...call.attempts, attempt].slice(-attemptsMax);
    call.count++;
    this.#changed();
    return attempt;
  }

  /**
   * Keeps a call for display. A read replaces the previous read of its path.
   * @type {(request: Request, write: boolean) => Call}
   */
  #remember(request, write) {
    const call = { request, write, attempts: [], count: 0, time: Date.now() };
    const others = this.calls.filter((c) => c.write || c.request.path !== request.path);
    this.calls = [call, ...others].slice(0, callsMax);
    return call;
  }
}
