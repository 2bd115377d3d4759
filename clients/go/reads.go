package nokv

import (
	"context"
	"errors"
	"io"
	"math"
	"time"

	"google.golang.org/protobuf/proto"

	pb "nokv/internal/txnpb"
)

const (
	batchKeysMax = 4096
	noLimit      = math.MaxInt64 / 2
)

// Snapshot is the database as it was at one version. Goroutines may share it.
type Snapshot struct {
	db      *DB
	version uint64 // With 0, the first read sets it.
}

// Version identifies the snapshot, for After and DB.SnapshotAt.
func (s *Snapshot) Version() uint64 { return s.version }

// Get returns the value, or nil if the key is absent.
func (s *Snapshot) Get(ctx context.Context, key string) ([]byte, error) {
	return first(s.GetMany(ctx, key))
}

// GetEntry returns the value with its version and expiry.
func (s *Snapshot) GetEntry(ctx context.Context, key string) (Entry, error) {
	return first(s.read(ctx, []string{key}))
}

// GetMany returns the values of any number of keys.
func (s *Snapshot) GetMany(ctx context.Context, keys ...string) ([][]byte, error) {
	return values(s.read(ctx, keys))
}

// Scan iterates over a range.
func (s *Snapshot) Scan(ctx context.Context, r Range, options ...ScanOption) *Rows {
	return s.scan(ctx, newScan(r.behind(s.db.prefix), options))
}

// Keep keeps the snapshot readable for 1 s to 10 minutes from now. Repeat it for more.
func (s *Snapshot) Keep(ctx context.Context, ttl time.Duration) error {
	millis, err := ttlMillis([]TTL{TTL(ttl)})
	if err == nil {
		request := &pb.KeepAliveRequest{ReadTs: s.version, SnapshotTtlMs: millis}
		_, err = s.db.call(ctx, "", &pb.Call{Request: &pb.Call_KeepAlive{KeepAlive: request}})
	}
	return err
}

func (s *Snapshot) begin(ctx context.Context) error {
	if s.version != 0 {
		return nil
	}
	reply, err := s.db.call(ctx, "", &pb.Call{Request: &pb.Call_Begin{Begin: &pb.BeginRequest{}}})
	s.version = reply.GetBegin().GetStartTs()
	return err
}

func (s *Snapshot) read(ctx context.Context, keys []string) (entries []Entry, _ error) {
	ctx, cancel := s.db.limit(ctx)
	defer cancel()
	for size := batchKeysMax; len(keys) > 0; {
		if size > len(keys) {
			size = len(keys)
		}
		whole := func(key string) []byte { return []byte(keyBehind(s.db.prefix, key)) }
		request := &pb.BatchGetRequest{ReadTs: s.version, NewSnapshot: s.version == 0,
			Keys: mapped(keys[:size], whole)}
		call := &pb.Call{Request: &pb.Call_BatchGet{BatchGet: request}}
		reply, err := s.db.call(ctx, string(request.Keys[0]), call)
		if errors.Is(err, ErrTooLarge) && size > 1 {
			size /= 2
			continue
		} else if err != nil {
			return nil, err
		}
		if s.version == 0 {
			s.version = reply.GetBatchGet().ReadTs
		}
		found := reply.GetBatchGet().Found
		for _, key := range keys[:size] {
			entry := Entry{Key: key}
			if len(found) > 0 && string(found[0].Key) == s.db.prefix+key {
				entry, found = s.db.entry(found[0]), found[1:]
			}
			entries = append(entries, entry)
		}
		keys = keys[size:]
	}
	return entries, nil
}

type scan struct {
	Range
	limit            int64
	reverse, keyOnly bool
}

// ScanOption is Limit or Reverse.
type ScanOption func(*scan)

// Limit ends a scan after so many rows.
func Limit(rows int) ScanOption { return func(s *scan) { s.limit = int64(rows) } }

// Reverse scans from the end of the range to its start.
func Reverse() ScanOption { return func(s *scan) { s.reverse = true } }

func newScan(r Range, options []ScanOption) scan {
	s := scan{Range: r, limit: noLimit}
	for _, option := range options {
		option(&s)
	}
	return s
}

func (s *scan) isDone() bool { return s.limit <= 0 || s.Start >= s.End }

// pass removes a row, and the keys before it, from the scan.
func (s *scan) pass(key string) {
	if s.limit--; s.reverse {
		s.End = key
	} else {
		s.Start = key + "\x00"
	}
}

func (s *Snapshot) scan(ctx context.Context, rest scan) *Rows {
	pages := &stream{ctx: ctx, cluster: s.db.cluster, method: "Scan", key: rest.Start}
	pages.resume = func() proto.Message {
		return &pb.ScanRequest{StartKey: []byte(rest.Start), EndKey: []byte(rest.End),
			ReadTs: s.version, Limit: uint64(rest.limit), Reverse: rest.reverse, KeyOnly: rest.keyOnly}
	}
	page := &pb.ScanResponse{}
	next := func() (Entry, error) {
		for len(page.Found) == 0 {
			if rest.isDone() {
				return Entry{}, io.EOF
			}
			limited, cancel := s.db.limit(ctx)
			err := pages.next(limited, page)
			if cancel(); err != nil {
				return Entry{}, err
			}
		}
		row := page.Found[0]
		page.Found = page.Found[1:]
		rest.pass(string(row.Key))
		return s.db.entry(row), nil
	}
	rows := &Rows{iterator[Entry]{next: next, close: pages.close, err: s.begin(ctx)}}
	if rest.limit < 0 {
		rows.err = newError(ErrInvalidArgument, "the limit %d is negative", rest.limit)
	}
	return rows
}

// Rows iterates over a scan. It is for one goroutine.
type Rows struct{ iterator[Entry] }

// Entry returns the current row. It stays valid.
func (r *Rows) Entry() Entry { return r.item }

type iterator[T any] struct {
	next  func() (T, error) // Returns io.EOF at the end.
	close func()
	item  T
	err   error
}

// Next waits for the next item. When it returns false, check Err.
func (i *iterator[T]) Next() bool {
	if i.err == nil {
		if i.item, i.err = i.next(); i.err != nil {
			i.close()
		}
	}
	return i.err == nil
}

// Err returns the error that has ended the iteration, or nil.
func (i *iterator[T]) Err() error {
	if i.err == io.EOF {
		return nil
	}
	return i.err
}

// Close ends the iteration early. The end of the context or of the transaction does that too.
func (i *iterator[T]) Close() {
	if i.err == nil {
		i.err = io.EOF
		i.close()
	}
}
