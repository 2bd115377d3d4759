package nokv

import (
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pb "nokv/internal/txnpb"
)

// The kinds of errors, for errors.Is. Only after ErrOutcomeUnknown may a failed write have been
// done. Test for it first: it can also match the error of the context.
var (
	ErrOutcomeUnknown   = errors.New("outcome unknown")
	ErrUnavailable      = errors.New("unavailable") // The call has not succeeded in time.
	ErrConflict         = errors.New("conflict")    // A transaction lost until its time was over.
	ErrInvalidArgument  = errors.New("invalid argument")
	ErrTooLarge         = errors.New("too large")
	ErrUnauthenticated  = errors.New("unauthenticated")
	ErrPermissionDenied = errors.New("permission denied")
	ErrSnapshotTooOld   = errors.New("snapshot too old") // The needed history is gone.
	ErrUnsupported      = errors.New("unsupported")      // The server is too old, or no store.
	ErrRefused          = errors.New("refused")          // For another Reason, such as a full disk.
	ErrLockLost         = errors.New("lock lost")
	ErrClosed           = errors.New("closed") // The DB was closed, or the transaction is over.
)

// Error is the type of the package's errors.
type Error struct {
	Kind    error  // One of the Err variables.
	Reason  string // The store's ErrorReason, such as "DISK_FULL", or empty.
	Message string
	cause   error // The error of the context, if that ended the call.
}

func (e *Error) Error() string      { return fmt.Sprintf("nokv: %v: %s", e.Kind, e.Message) }
func (e *Error) Is(kind error) bool { return kind == e.Kind }
func (e *Error) Unwrap() error      { return e.cause }

func newError(kind error, format string, args ...any) *Error {
	return &Error{Kind: kind, Message: fmt.Sprintf(format, args...)}
}

func (e Error) wrap(kind error, text string) *Error {
	e.Kind, e.Message = kind, text+": "+e.Message
	return &e
}

// wasIgnored reports that the store has not looked at the call. Earlier attempts stay in doubt.
func (e *Error) wasIgnored() bool {
	return e.Reason == "BUSY" || e.Reason == "NOT_SIGNED_IN" || e.Reason == "NOT_PERMITTED"
}

// settles reports that no attempt of a write has been applied, or will be.
func (e *Error) settles() bool {
	switch e.Kind {
	case ErrConflict, ErrInvalidArgument, ErrTooLarge, ErrRefused:
		return e.Reason != ""
	}
	return false
}

var kindByReason = map[string]error{
	"TOO_LARGE":          ErrTooLarge,
	"SNAPSHOT_TOO_OLD":   ErrSnapshotTooOld,
	"OUTCOME_FORGOTTEN":  ErrSnapshotTooOld,
	"OTHER_HISTORY":      ErrSnapshotTooOld,
	"DISK_FULL":          ErrRefused,
	"KEY_TOO_HOT":        ErrRefused,
	"TOO_MANY_SNAPSHOTS": ErrRefused,
}

var kindByCode = map[codes.Code]error{
	codes.Aborted:            ErrConflict,
	codes.InvalidArgument:    ErrInvalidArgument,
	codes.Unimplemented:      ErrUnsupported,
	codes.Unauthenticated:    ErrUnauthenticated,
	codes.PermissionDenied:   ErrPermissionDenied,
	codes.FailedPrecondition: ErrRefused,
	codes.DataLoss:           ErrRefused,
}

// errorOf returns ErrUnavailable if the call can be repeated.
func errorOf(from *pb.ErrorStatus) *Error {
	e := &Error{Kind: ErrUnavailable, Message: from.Message}
	if len(from.Details) > 0 && from.Details[0].Value.GetReason() != 0 {
		name := pb.ErrorReason_name[int32(from.Details[0].Value.Reason)]
		e.Reason = strings.TrimPrefix(name, "ERROR_REASON_")
	}
	if kind := kindByReason[e.Reason]; kind != nil {
		e.Kind = kind
	} else if kind := kindByCode[codes.Code(from.Code)]; kind != nil {
		e.Kind = kind
	}
	return e
}

func errorOfCall(method string, err error) *Error {
	from, detail := status.Convert(err).Proto(), &pb.Error{}
	if len(from.Details) > 0 && strings.HasSuffix(from.Details[0].TypeUrl, "nokv.txn.v1.Error") {
		_ = proto.Unmarshal(from.Details[0].Value, detail) // Otherwise the code decides.
	}
	if codes.Code(from.Code) == codes.Unimplemented && from.Message == "" {
		from.Message = "the server is too old for " + method + ", or is no store; upgrade the cluster"
	}
	details := []*pb.ErrorDetail{{Value: detail}}
	return errorOf(&pb.ErrorStatus{Code: from.Code, Message: from.Message, Details: details})
}
