package nokv

import (
	"context"
	"errors"
	"sort"
	"time"

	pb "nokv/internal/txnpb"
)

const (
	lossesBeforeTurn = 2
	turnKeysMax      = 16_384
)

// RunOption is SnapshotIsolation.
type RunOption func(*Tx)

// SnapshotIsolation lets only the written keys conflict. By default, reads conflict too.
func SnapshotIsolation() RunOption { return func(tx *Tx) { tx.isSerializable = false } }

// Run runs body in a transaction, and again after each conflict. If body returns an error, nothing
// is written, and Run returns this error.
func (db *DB) Run(ctx context.Context, body func(*Tx) error, options ...RunOption) error {
	_, err := db.run(ctx, body, options...)
	return err
}

// run returns the version of the commit, or else of the snapshot.
func (db *DB) run(ctx context.Context, body func(*Tx) error, options ...RunOption) (uint64, error) {
	ctx, cancel := db.limit(ctx)
	defer cancel()
	whole := &DB{cluster: db.cluster, timeout: db.timeout}
	var turn *pb.Turn
	for tries, losses := newAttempts(ctx), 1; ; losses++ {
		tx := &Tx{ctx: ctx, prefix: db.prefix, snapshot: Snapshot{db: whole}, isSerializable: true,
			writes: map[string]*pb.Mutation{}, reads: map[string]bool{}}
		for _, option := range options {
			option(tx)
		}
		version, hasLost, err := db.attempt(tx, turn, body)
		if !hasLost {
			return version, err
		}
		if losses >= lossesBeforeTurn {
			turn = tx.footprint()
		}
		if tries.pause(); ctx.Err() != nil && errors.As(err, &tries.cause) {
			return 0, tries.timeout()
		}
	}
}

func (db *DB) attempt(tx *Tx, turn *pb.Turn, body func(*Tx) error) (_ uint64, hasLost bool, _ error) {
	ctx, cancel := context.WithCancel(tx.ctx)
	defer func() {
		cancel()
		if tx.err = errTxOver; turn != nil {
			go db.tell(&pb.Call{Request: &pb.Call_Abandon{Abandon: &pb.AbandonRequest{Turn: turn}}})
		}
	}()
	tx.ctx = ctx
	version, err := db.takeTurn(ctx, turn)
	// The turn's ranges are wider than the keys that the transaction uses.
	isRefused := errors.Is(err, ErrPermissionDenied) || errors.Is(err, ErrTooLarge)
	if tx.snapshot.version = version; isRefused {
		turn = nil
	} else if err != nil {
		return 0, false, err
	}
	if err := body(tx); err != nil {
		return 0, false, err
	}
	request := tx.commitRequest()
	if len(request.Mutations) == 0 || tx.fail(tx.snapshot.begin(ctx)) != nil {
		return tx.snapshot.version, false, tx.err
	}
	request.StartTs, request.Turn, request.WillTakeTurn = tx.snapshot.version, turn, !isRefused
	call := &pb.Call{Request: &pb.Call_Commit{Commit: request}}
	reply, err := db.call(ctx, string(request.Mutations[0].Key), call)
	if err == nil {
		turn = nil // The commit has ended it.
	}
	return reply.GetCommit().GetCommitTs(), errors.Is(err, ErrConflict), err
}

// takeTurn returns the version at which the turn began, and keeps it until the context ends.
func (db *DB) takeTurn(ctx context.Context, turn *pb.Turn) (uint64, error) {
	if turn == nil {
		return 0, nil
	}
	request := &pb.BeginAndGetRequest{Turn: turn}
	reply, err := db.call(ctx, "", &pb.Call{Request: &pb.Call_BeginAndGet{BeginAndGet: request}})
	go func() {
		for err == nil && sleep(ctx, time.Second) {
			db.tell(&pb.Call{Request: &pb.Call_KeepAlive{KeepAlive: &pb.KeepAliveRequest{Turn: turn}}})
		}
	}()
	return reply.GetBeginAndGet().GetStartTs(), err
}

func (db *DB) tell(call *pb.Call) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_, _ = db.call(ctx, "", call) // After a failure, the turn expires.
}

// footprint returns the keys that the next attempt will probably use.
func (tx *Tx) footprint() *pb.Turn {
	var written, read []string
	for key := range tx.writes {
		written = append(written, key)
	}
	for key := range tx.reads {
		if tx.writes[key] == nil {
			read = append(read, key)
		}
	}
	sort.Strings(written)
	changed, scanned := tx.cleared, []Range{}
	for _, s := range tx.scans {
		// Next time the scan may find other keys to write, as at the head of a queue.
		if r := s.requested; sort.SearchStrings(written, r.Start) < sort.SearchStrings(written, r.End) {
			changed = append(changed, r)
		} else if tx.isSerializable {
			scanned = append(scanned, r)
		}
	}
	turn := &pb.Turn{Owner: random()>>11 | 1}
	turn.WriteKeys, turn.WriteRanges = fit(written, changed)
	turn.ReadKeys, turn.ReadRanges = fit(read, scanned)
	return turn
}

// fit returns half a turn. One range covers the keys if they are too many.
func fit(keys []string, ranges []Range) ([][]byte, []*pb.KeyRange) {
	if len(keys)+len(ranges) > turnKeysMax/2 {
		var bounds []string
		for _, key := range keys {
			bounds = append(bounds, key, key+"\x00")
		}
		for _, r := range ranges {
			bounds = append(bounds, r.Start, r.End)
		}
		sort.Strings(bounds)
		keys, ranges = nil, []Range{{bounds[0], bounds[len(bounds)-1]}}
	}
	return mapped(keys, bytesOf), mapped(ranges, Range.onWire)
}
