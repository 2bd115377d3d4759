/** Only after OUTCOME_UNKNOWN may a failed write have been done. */
export type ErrorCode =
  | "OUTCOME_UNKNOWN"
  | "UNAVAILABLE" // The call has not succeeded in time.
  | "CONFLICT" // The transaction has lost against others until its time was over.
  | "INVALID_ARGUMENT"
  | "TOO_LARGE"
  | "UNAUTHENTICATED"
  | "PERMISSION_DENIED"
  | "SNAPSHOT_TOO_OLD" // The history that a read or a watch needs is gone.
  | "UNSUPPORTED" // The cluster is too old, or the address is not that of one of its stores.
  | "REFUSED" // For another `reason`, such as a full disk.
  | "LOCK_LOST"
  | "CLOSED"; // The database was closed, or the transaction is over.

export class NokvError extends Error {
  override readonly name = "NokvError";

  constructor(
    readonly code: ErrorCode,
    message: string,
    /** The store's ErrorReason, such as "DISK_FULL", or empty. */
    readonly reason = "",
    options?: { cause: unknown },
  ) {
    super(message, options);
  }
}

export function is<C extends ErrorCode>(
  error: unknown,
  ...codes: C[]
): error is NokvError & { code: C } {
  return error instanceof NokvError && codes.includes(error.code as C);
}

export const invalid = (message: string) => new NokvError("INVALID_ARGUMENT", message);
export const unavailable = (message: string) => new NokvError("UNAVAILABLE", message);
