package nokv

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "nokv/internal/txnpb"
)

const (
	turnTime        = 10 * time.Second // A repeated call for a turn loses its place in the queue.
	timePerByte     = time.Microsecond
	requestBytesMax = 80 << 20
	writeIDsPerCall = 256
	refusalsMax     = 150 // About 30 s. Too many watches must cause an error, not silence.
)

// limit applies the DB's timeout to a context without a deadline.
func (db *DB) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, has := ctx.Deadline(); has {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, db.timeout)
}

// call repeats a call, at any store, until it succeeds or its time is over.
func (db *DB) call(ctx context.Context, key string, call *pb.Call) (*pb.Reply, error) {
	size := proto.Size(call)
	if size > requestBytesMax {
		return nil, newError(ErrTooLarge,
			"the request has %d bytes; a transaction can have at most 64 MiB", size)
	}
	needed, isLarge, isInDoubt := time.Duration(size)*timePerByte, size > callBytesMax, false
	if call.GetBeginAndGet() != nil {
		needed = turnTime
	}
	ctx, cancel := db.limit(ctx)
	defer cancel()
	tries, deadline := newAttempts(ctx), db.setDeadline(ctx, call, needed)
	l, failure := tries.pick(db.cluster, key)
	for ; failure == nil; l, failure = tries.pick(db.cluster, key) {
		var reply *pb.Reply
		sentAt := time.Now()
		attempt, cancel := context.WithTimeout(ctx, tries.patience()+needed)
		reply, failure = l.attempt(attempt, call, isLarge)
		cancel()
		if failure == nil {
			l.served()
			db.cluster.time.learn(reply)
			return reply, nil
		}
		isInDoubt = isInDoubt || !failure.wasIgnored()
		if failure.Reason == "NEEDS_OWN_CALL" {
			isLarge = true
		} else if failure.Kind == ErrUnavailable {
			tries.missed(l, sentAt, failure)
		} else {
			l.served()
			break
		}
	}
	if deadline != 0 && isInDoubt && !failure.settles() {
		db.outlast(ctx, deadline)
		return nil, failure.wrap(ErrOutcomeUnknown, "the write may or may not have been done")
	}
	return nil, failure
}

// write uses an ID, so that a repeat writes nothing.
func (db *DB) write(ctx context.Context, key string, change *pb.WriteRequest) (int64, error) {
	ctx, cancel := db.limit(ctx)
	defer cancel()
	key = keyBehind(db.prefix, key)
	for tries := newAttempts(ctx); ; tries.pause() {
		id, err := db.writeID(ctx)
		if err != nil {
			return 0, err
		}
		request := &pb.WriteRequest{Key: []byte(key), Change: change.Change, TtlMs: change.TtlMs, Id: id}
		reply, err := db.call(ctx, key, &pb.Call{Request: &pb.Call_Write{Write: request}})
		if !errors.Is(err, ErrConflict) {
			return reply.GetWrite().GetSum(), err
		}
		// The ID was rolled back, perhaps for its deadline. New IDs bring the cluster's time.
		for left := len(db.cluster.writeIDs); left > 0; left-- {
			select {
			case <-db.cluster.writeIDs:
			default:
			}
		}
	}
}

type writeID struct {
	id         uint64
	validUntil time.Time
}

// writeID lets one caller refill the pool before it is empty. No caller waits for another.
func (db *DB) writeID(ctx context.Context) (uint64, error) {
	c, now, request := db.cluster, time.Now(), &pb.GetWriteIdsRequest{}
	for request.Count == 0 {
		if len(c.writeIDs) <= writeIDsPerCall/2 && c.fetching.TryLock() {
			defer c.fetching.Unlock()
			request.Count = writeIDsPerCall
			break
		}
		select {
		case next := <-c.writeIDs:
			if now.Before(next.validUntil) {
				return next.id, nil
			}
		default:
			request.Count = 1
		}
	}
	reply, err := db.call(ctx, "", &pb.Call{Request: &pb.Call_GetWriteIds{GetWriteIds: request}})
	if err != nil {
		return 0, err
	}
	got := reply.GetGetWriteIds()
	for _, id := range got.Ids[1:] {
		select {
		case c.writeIDs <- writeID{id, now.Add(time.Duration(got.TtlMs) * time.Millisecond)}:
		default:
		}
	}
	return got.Ids[0], nil
}

// attempts is the clock of one operation. Pauses and timeouts grow with the time that it has taken.
type attempts struct {
	ctx   context.Context
	began time.Time
	avoid *link
	cause *Error
}

func newAttempts(ctx context.Context) *attempts {
	return &attempts{ctx: ctx, began: time.Now(), cause: errNoAnswer}
}

func (a *attempts) pick(c *cluster, key string) (*link, *Error) {
	for ; a.ctx.Err() == nil; a.pause() {
		l, failure := c.pick(key, a.avoid, a.began)
		if failure == nil || failure.Kind != ErrUnavailable {
			return l, failure
		}
		if failure.Message != "" {
			a.cause = failure
		}
	}
	return nil, a.timeout()
}

func (a *attempts) timeout() *Error {
	failure := a.cause.wrap(a.cause.Kind, a.ctx.Err().Error())
	failure.cause = a.ctx.Err()
	return failure
}

func (a *attempts) elapsed(limit time.Duration) time.Duration {
	if elapsed := time.Since(a.began); elapsed < limit {
		return elapsed
	}
	return limit
}

func (a *attempts) patience() time.Duration { return attemptTime + a.elapsed(2*time.Minute)/2 }

func (a *attempts) missed(l *link, sentAt time.Time, failure *Error) {
	if a.ctx.Err() != context.Canceled {
		l.missed(sentAt, failure)
	}
	a.avoid, a.cause = l, failure.wrap(failure.Kind, l.address)
	a.pause()
}

func (a *attempts) pause() {
	sleep(a.ctx, time.Duration(random()%uint64(2*time.Millisecond+a.elapsed(2*time.Second)/4)))
}

// sleep returns false if the context has ended.
func sleep(ctx context.Context, duration time.Duration) bool {
	timer := time.NewTimer(duration)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// stream continues at another store after a failure.
type stream struct {
	ctx     context.Context
	cluster *cluster
	key     string
	resume  func() proto.Message // Returns the request for the rest.
	method  string
	link    *link
	call    grpc.ClientStream
	cancel  context.CancelFunc
}

// next reads a response within the time of ctx. It returns io.EOF at the end.
func (s *stream) next(ctx context.Context, response proto.Message) error {
	tries, refusals := newAttempts(ctx), 0
	for tries.avoid = s.link; ; {
		var failure *Error
		if s.call == nil {
			if s.link, failure = tries.pick(s.cluster, s.key); failure != nil {
				return failure
			}
		}
		sentAt, patience := time.Now(), tries.patience()
		if s.method == "Scan" { // It is silent while it skips deleted keys.
			patience = attemptTime + 6*tries.elapsed(2*time.Minute)
		}
		if deadline, has := ctx.Deadline(); has && time.Until(deadline) < patience {
			patience = time.Until(deadline)
		}
		err := s.receive(patience, response)
		if err == nil || err == io.EOF {
			return err
		}
		s.close()
		if failure = errorOfCall(s.method, err); failure.Kind != ErrUnavailable {
			return failure
		}
		if refusals++; failure.Reason != "BUSY" {
			refusals = 0
		} else if refusals > refusalsMax {
			return failure
		}
		if time.Since(sentAt) >= patience {
			failure = errNoAnswer
		}
		tries.missed(s.link, sentAt, failure)
	}
}

func (s *stream) receive(patience time.Duration, response proto.Message) (err error) {
	var ctx context.Context
	if s.call == nil {
		ctx, s.cancel = context.WithCancel(s.ctx)
	}
	defer time.AfterFunc(patience, s.cancel).Stop()
	if s.call == nil {
		s.call, err = s.link.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, service+s.method)
		if err != nil {
			return err
		}
		_ = s.call.SendMsg(s.resume()) // RecvMsg gets the failure.
	}
	return s.call.RecvMsg(response)
}

func (s *stream) close() {
	if s.call = nil; s.cancel != nil {
		s.cancel()
	}
}
