// One connection to one address, with its shared stream. A link that has ended is never reused.
import { create, fromBinary, toBinary, type DescMethod, type Message } from "@bufbuild/protobuf";
import * as grpc from "@grpc/grpc-js";
import { isIP } from "node:net";
import { checkServerIdentity, type SecureContext } from "node:tls";
import { NokvError, unavailable, type ErrorCode } from "./errors.js";
import * as pb from "./txn_pb.js";
import { view } from "./values.js";

export const ATTEMPT_MS = 3000; // Covers the election of a new leader.
export const CALL_BYTES_MAX = 60 << 10;
export const METHODS = pb.Transactions.method;
const SILENCE_MS = 2500;
const BATCH_BYTES = 128 << 10; // One more call still fits into a message.
const BATCH_CALLS_MAX = 1024;
const OPTIONS = {
  "grpc.max_receive_message_length": 32 << 20,
  "grpc.use_local_subchannel_pool": 1,
  "grpc.enable_http_proxy": 0,
  "grpc.enable_retries": 0,
  "grpc.enable_channelz": 0,
};
const BY_REASON: Record<string, ErrorCode> = {
  TOO_LARGE: "TOO_LARGE",
  SNAPSHOT_TOO_OLD: "SNAPSHOT_TOO_OLD",
  OUTCOME_FORGOTTEN: "SNAPSHOT_TOO_OLD",
  OTHER_HISTORY: "SNAPSHOT_TOO_OLD",
  DISK_FULL: "REFUSED",
  KEY_TOO_HOT: "REFUSED",
  TOO_MANY_SNAPSHOTS: "REFUSED",
};
const BY_CODE: Record<string, ErrorCode> = {
  ABORTED: "CONFLICT",
  INVALID_ARGUMENT: "INVALID_ARGUMENT",
  UNIMPLEMENTED: "UNSUPPORTED",
  UNAUTHENTICATED: "UNAUTHENTICATED",
  PERMISSION_DENIED: "PERMISSION_DENIED",
  FAILED_PRECONDITION: "REFUSED",
  DATA_LOSS: "REFUSED",
};

/** Gets a response, an error, or undefined at the end of a stream. */
export type Done = (result: Message | NokvError | undefined) => void;

export interface Credentials {
  tls?: SecureContext;
  headers: grpc.Metadata;
}

export interface Directory {
  admit(cluster: pb.GetClusterResponse): NokvError | undefined;
  learn(leader: pb.Leader): void;
}

export interface Call {
  ask: (done: Done) => void;
  close: () => void;
}

/** UNAVAILABLE means that the call can be repeated. */
function errorOf({ code, message, details }: pb.ErrorStatus): NokvError {
  const reason = pb.ErrorReason[details[0]?.value?.reason || -1] ?? "";
  return new NokvError(
    BY_REASON[reason] ?? BY_CODE[grpc.status[code]] ?? "UNAVAILABLE",
    message,
    reason,
  );
}

function errorOfCall(method: DescMethod, { code, details, metadata }: Partial<grpc.StatusObject>) {
  const typed = metadata?.get("grpc-status-details-bin")[0];
  if (typed) return errorOf(fromBinary(pb.ErrorStatusSchema, typed as Buffer));
  if (code === grpc.status.UNIMPLEMENTED) {
    details ||= `the server is too old for ${method.name}, or is no store; upgrade the cluster`;
  }
  return errorOf(create(pb.ErrorStatusSchema, { code, message: details }));
}

function codec<T extends Message>(method: DescMethod) {
  const decode = (bytes: Buffer) => fromBinary(method.output, bytes) as T;
  return [`/${method.parent.typeName}/${method.name}`, view, decode] as const;
}

function clientOf(address: string, { tls }: Credentials): grpc.Client {
  if (!tls) return new grpc.Client(address, grpc.credentials.createInsecure(), OPTIONS);
  const host = address.replace(/^\[|\]?:\d+$/g, "");
  const channel = grpc.credentials.createFromSecureContext(tls, {
    checkServerIdentity: (_, certificate) => checkServerIdentity(host, certificate),
  });
  // grpc-js always sends a server name, and newer Node.js refuses an IP address there.
  const name = isIP(host) ? "nokv.invalid" : host;
  return new grpc.Client(address, channel, { ...OPTIONS, "grpc.ssl_target_name_override": name });
}

export class Link {
  isReady = false;
  failure?: NokvError;
  endedAt = Infinity;
  readonly #client: grpc.Client;
  readonly #headers: grpc.Metadata;
  readonly #calls = new Set<{ cancel(): void }>();
  readonly #waiting = new Map<bigint, Done>();
  readonly #unsent = new Map<pb.Call, number>(); // With their sizes.
  #stream?: grpc.ClientDuplexStream<Uint8Array, pb.MultiplexResponse>;
  #isSending = false;
  #lastId = 0n;
  #servedAt = 0;
  #silentSince = Infinity;

  constructor(
    readonly address: string,
    credentials: Credentials,
    directory: Directory,
  ) {
    this.#client = clientOf(address, credentials);
    this.#headers = credentials.headers;
    this.open(METHODS.getCluster, create(pb.GetClusterRequestSchema), ATTEMPT_MS).ask(
      (result = unavailable("no answer")) => {
        const failure =
          result instanceof NokvError ? result : directory.admit(result as pb.GetClusterResponse);
        if (failure) this.end(failure);
        if (!this.failure) this.#openStream(directory);
      },
    );
  }

  get hasStream(): boolean {
    return this.#stream !== undefined;
  }

  /** Fails all calls, so that their callers repeat them elsewhere. */
  end(failure: NokvError): void {
    if (this.failure) return;
    [this.isReady, this.failure, this.endedAt] = [false, failure, performance.now()];
    for (const call of this.#calls) call.cancel();
    this.#stream?.cancel();
    this.#client.close();
  }

  served(): void {
    [this.#servedAt, this.#silentSince] = [performance.now(), Infinity];
  }

  /** Ends a link that serves no call. A load balancer can then choose another store. */
  missed(sentAt: number, failure: NokvError): void {
    if (this.#servedAt >= sentAt) return;
    this.#silentSince = Math.min(this.#silentSince, sentAt);
    if (performance.now() - this.#silentSince > SILENCE_MS) this.end(failure);
  }

  /** Prepares a call in the shared stream. */
  share(request: pb.Call["request"], size: number, timeoutMs: number): Call {
    const call: pb.Call = { $typeName: "nokv.txn.v1.Call", id: ++this.#lastId, timeoutMs, request };
    return {
      ask: (done) => {
        this.#waiting.set(call.id, done);
        this.#unsent.set(call, size);
        if (!this.#isSending) setImmediate(() => this.#send());
        this.#isSending = true;
      },
      close: () => {
        this.#waiting.delete(call.id);
        this.#unsent.delete(call);
      },
    };
  }

  /** Starts a gRPC call. On the wire, a unary call is a stream with one response. */
  open(method: DescMethod, request: Message, timeoutMs = Infinity): Call {
    if (this.failure) throw unavailable(this.failure.message);
    const call = this.#client.makeServerStreamRequest(
      ...codec(method),
      toBinary(method.input, request),
      this.#headers.clone(),
      { deadline: Date.now() + timeoutMs },
    );
    this.#calls.add(call);
    call.on("error", () => {}).on("status", () => this.#calls.delete(call));
    const responses: AsyncIterator<Message, undefined> = call[Symbol.asyncIterator]();
    return {
      ask: (done) =>
        void responses.next().then(
          ({ value }) => done(value),
          (error: grpc.ServiceError) => done(errorOfCall(method, error)),
        ),
      close: () => call.cancel(),
    };
  }

  #openStream(directory: Directory): void {
    this.isReady = true;
    this.#stream = this.#client.makeBidiStreamRequest(
      ...codec<pb.MultiplexResponse>(METHODS.multiplex),
      this.#headers.clone(),
    );
    this.#stream.on("data", ({ replies, leaders }: pb.MultiplexResponse) => {
      for (const leader of leaders) directory.learn(leader);
      for (const { id, response } of replies) {
        this.#waiting.get(id)?.(
          response.case === "error" ? errorOf(response.value) : response.value,
        );
      }
    });
    this.#stream.on("error", () => {}); // The status tells the same.
    this.#stream.on("status", (status: grpc.StatusObject) => {
      const failure = this.failure ?? errorOfCall(METHODS.multiplex, status);
      this.#stream = undefined;
      // A store that refuses only the stream still serves unary calls.
      if (failure.code !== "UNSUPPORTED" && failure.reason !== "BUSY") this.end(failure);
      for (const done of this.#waiting.values())
        done(unavailable(`the stream has ended: ${failure.message}`));
    });
  }

  /** Sends the calls that were queued while the last message was sent. */
  #send(): void {
    const message = create(pb.MultiplexRequestSchema, { wantsLeaders: true });
    let bytes = 0;
    for (const [call, size] of this.#unsent) {
      this.#unsent.delete(call);
      if (message.calls.push(call) === BATCH_CALLS_MAX || (bytes += size) > BATCH_BYTES) break;
    }
    this.#isSending = message.calls.length > 0;
    if (this.#isSending)
      this.#stream?.write(toBinary(pb.MultiplexRequestSchema, message), () => this.#send());
  }
}
