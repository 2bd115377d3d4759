package nokv

import (
	"context"
	"io"
	"sort"

	pb "nokv/internal/txnpb"
)

// Tx is a transaction, for one goroutine. Reads see one snapshot and the own writes. Writes stay in
// memory until the commit. After any error of its methods, the transaction doesn't commit.
type Tx struct {
	ctx            context.Context
	prefix         string // The fields below have keys with this prefix.
	snapshot       Snapshot
	isSerializable bool
	writes         map[string]*pb.Mutation
	cleared        []Range         // The writes apply after these.
	reads          map[string]bool // True if the value expires.
	scans          []*txScan
	err            error
}

var errTxOver = newError(ErrClosed, "the transaction is over; use it only inside its function")

// Get returns the value, or nil if the key is absent.
func (tx *Tx) Get(key string) ([]byte, error) { return first(tx.GetMany(key)) }

// GetEntry returns the value with its version and expiry.
func (tx *Tx) GetEntry(key string) (Entry, error) { return first(tx.read(tx.prefix, key)) }

// GetMany returns the values of any number of keys.
func (tx *Tx) GetMany(keys ...string) ([][]byte, error) { return values(tx.read(tx.prefix, keys...)) }

// Put sets a key. Its time to live counts from the commit.
func (tx *Tx) Put(key string, value []byte, ttl ...TTL) {
	kind := pb.MutationKind_MUTATION_KIND_PUT
	millis, err := ttlMillis(ttl)
	if tx.fail(err); millis != 0 {
		kind = pb.MutationKind_MUTATION_KIND_PUT_WITH_TTL
	}
	tx.write(key, &pb.Mutation{Kind: kind, Value: clone(value), TtlMs: millis})
}

// Delete deletes a key, if it exists.
func (tx *Tx) Delete(key string) {
	tx.write(key, &pb.Mutation{Kind: pb.MutationKind_MUTATION_KIND_DELETE})
}

// DeleteRange deletes a range atomically. Its keys count for the limits of the transaction.
func (tx *Tx) DeleteRange(r Range) {
	if tx.checkOpen(); r == (Range{}) {
		tx.fail(errNoBound)
	}
	if r = r.behind(tx.prefix); r.Start < r.End {
		tx.cleared = append(tx.cleared, r)
	}
	for key := range tx.writes {
		if r.contains(key) {
			delete(tx.writes, key)
		}
	}
}

// Scan iterates over a range, with the writes so far. Only the part that is read can conflict.
func (tx *Tx) Scan(r Range, options ...ScanOption) *Rows {
	stored := newScan(r.behind(tx.prefix), options)
	s := &txScan{tx: tx, requested: stored.Range, rest: stored, written: map[string]bool{}}
	for key := range tx.writes {
		if stored.contains(key) {
			s.written[key] = true
			if entry := tx.own(key); entry.Value != nil {
				s.own = append(s.own, entry)
			}
		}
	}
	sort.Slice(s.own, func(i, j int) bool { return s.isBefore(s.own[i], s.own[j]) })
	for _, part := range tx.cleared {
		if stored.limit > 0 && part.Start < stored.End && stored.Start < part.End {
			s.cleared, stored.limit = append(s.cleared, part), noLimit
		}
	}
	if stored.limit > 0 && stored.limit < noLimit {
		stored.limit += int64(len(s.written))
	}
	s.stored, tx.scans = tx.snapshot.scan(tx.ctx, stored), append(tx.scans, s)
	return &Rows{iterator[Entry]{next: s.next, close: s.stored.Close, err: tx.fail(s.stored.Err())}}
}

// fail keeps the first error, and returns it.
func (tx *Tx) fail(err error) error {
	if tx.err == nil {
		tx.err = err
	}
	return tx.err
}

// checkOpen panics, because nothing else could report the lost write.
func (tx *Tx) checkOpen() {
	if tx.err == errTxOver {
		panic(tx.err)
	}
}

func (tx *Tx) write(key string, mutation *pb.Mutation) {
	tx.checkOpen()
	key = keyBehind(tx.prefix, key)
	mutation.Key, tx.writes[key] = []byte(key), mutation
}

func (tx *Tx) own(key string) Entry {
	if value := tx.writes[key].GetValue(); value != nil {
		return Entry{Key: key, Value: clone(value)}
	}
	return Entry{Key: key}
}

func (tx *Tx) read(prefix string, keys ...string) ([]Entry, error) {
	var others []string
	for _, key := range keys {
		if key = keyBehind(prefix, key); tx.writes[key] == nil && !anyContains(tx.cleared, key) {
			others = append(others, key)
		}
	}
	stored, err := tx.snapshot.read(tx.ctx, others)
	if tx.fail(err) != nil {
		return nil, tx.err
	}
	return mapped(keys, func(key string) Entry {
		entry := tx.own(keyBehind(prefix, key))
		if len(stored) > 0 && stored[0].Key == entry.Key {
			if entry, stored = stored[0], stored[1:]; tx.isSerializable {
				tx.reads[entry.Key] = !entry.ExpiresAt.IsZero()
			}
		}
		entry.Key = key
		return entry
	}), nil
}

// commitRequest returns the writes and reads, without a timestamp.
func (tx *Tx) commitRequest() *pb.CommitRequest {
	request := &pb.CommitRequest{Reads: &pb.Reads{}}
	for _, mutation := range tx.writes {
		request.Mutations = append(request.Mutations, mutation)
	}
	for _, r := range tx.cleared {
		request.Mutations = append(request.Mutations, &pb.Mutation{
			Kind: pb.MutationKind_MUTATION_KIND_DELETE_RANGE, Key: []byte(r.Start), EndKey: []byte(r.End)})
	}
	for key, expires := range tx.reads {
		// A written key is checked anyway, except for its expiry. Naming it costs a second phase.
		if expires || tx.writes[key] == nil {
			request.Reads.Keys = append(request.Reads.Keys, []byte(key))
		}
	}
	for _, s := range tx.scans {
		if seen := s.seen(); tx.isSerializable && seen.Start < seen.End {
			request.Reads.Ranges = append(request.Reads.Ranges, seen.onWire())
		}
	}
	return request
}

// txScan merges the stored rows with a transaction's writes.
type txScan struct {
	tx        *Tx
	requested Range
	rest      scan
	stored    *Rows
	hasRow    bool // The current row of stored is visible, and was not returned yet.
	own       []Entry
	written   map[string]bool
	cleared   []Range
}

func (s *txScan) isBefore(a, b Entry) bool { return (a.Key < b.Key) != s.rest.reverse }

func (s *txScan) seen() Range {
	if s.rest.reverse {
		return Range{s.rest.End, s.requested.End}
	}
	return Range{s.requested.Start, s.rest.Start}
}

func (s *txScan) next() (row Entry, _ error) {
	if s.rest.isDone() {
		return row, io.EOF
	}
	for !s.hasRow && s.stored.Next() {
		key := s.stored.Entry().Key
		s.hasRow = !s.written[key] && !anyContains(s.cleared, key)
	}
	switch {
	case s.tx.fail(s.stored.Err()) != nil:
		return row, s.tx.err
	case len(s.own) > 0 && (!s.hasRow || s.isBefore(s.own[0], s.stored.Entry())):
		row, s.own = s.own[0], s.own[1:]
	case s.hasRow:
		row, s.hasRow = s.stored.Entry(), false
	default:
		s.rest.Range = Range{s.requested.End, s.requested.Start} // All is seen, in both directions.
		return row, io.EOF
	}
	s.rest.pass(row.Key)
	row.Key = row.Key[len(s.tx.prefix):]
	return row, nil
}
