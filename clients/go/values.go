package nokv

import (
	"strings"
	"time"

	pb "nokv/internal/txnpb"
)

const (
	endKey      = "\xff" // Above all keys.
	counterBits = 18     // A version has Unix milliseconds above these bits.

	// 31 years, or the year 2001. Durations are below, and dates are not.
	dateBound = 1e9 * time.Second
)

// Entry is a key with its value. A transaction's own writes have version 0, and no expiry yet.
type Entry struct {
	Key       string
	Value     []byte // Nil only if the key is absent.
	Version   uint64
	ExpiresAt time.Time // Zero for never.
}

// VersionAt returns the version of a time in the past, for DB.SnapshotAt.
func VersionAt(t time.Time) uint64 { return uint64(t.UnixMilli()) << counterBits }

// Range has the keys from Start up to End, which is excluded. An empty field is no bound.
type Range struct{ Start, End string }

// Prefix returns the keys that begin with prefix.
func Prefix(prefix string) Range {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] != 0xff {
			return Range{prefix, prefix[:i] + string([]byte{prefix[i] + 1})}
		}
	}
	return Range{Start: prefix}
}

// TuplePrefix returns the tuples that begin with the parts of a packed tuple.
func TuplePrefix(packed string) Range {
	if packed == "" {
		return Range{}
	}
	return Range{packed, packed + endKey} // Byte FF would continue the last string.
}

// keyBehind returns the whole key. One that would be another view's stays without the prefix: it
// begins with byte FF, so the stores refuse it.
func keyBehind(prefix, key string) string {
	if strings.HasPrefix(key, endKey) && mayEndWithTerminator(prefix) {
		return key
	}
	return prefix + key
}

// behind returns the range behind a prefix. The other methods need its two bounds.
func (r Range) behind(prefix string) Range {
	whole := Range{prefix + r.Start, prefix + r.End}
	if r.End == "" {
		whole.End = Prefix(prefix).End
	}
	above := endKey
	if mayEndWithTerminator(prefix) && prefix < endKey {
		above = prefix + endKey
	}
	if whole.End == "" || whole.End > above {
		whole.End = above
	}
	if whole.Start == "" {
		whole.Start = "\x00"
	}
	return whole
}

func (r Range) contains(key string) bool { return r.Start <= key && key < r.End }

func (r Range) onWire() *pb.KeyRange {
	return &pb.KeyRange{StartKey: []byte(r.Start), EndKey: []byte(r.End)}
}

func anyContains(ranges []Range, key string) bool {
	for _, r := range ranges {
		if r.contains(key) {
			return true
		}
	}
	return false
}

var errNoBound = newError(ErrInvalidArgument,
	`the range has no bound; to delete all keys, pass Range{Start: "\x00"}`)

// TTL is an optional argument: the key expires after this time.
type TTL time.Duration

func ttlMillis(given []TTL) (uint64, error) {
	if len(given) == 0 {
		return 0, nil
	}
	// A bare 60 compiles, as 60 ns.
	if len(given) > 1 || given[0] < TTL(time.Millisecond) || given[0] >= TTL(dateBound) {
		return 0, newError(ErrInvalidArgument, "a key can have one time to live, from 1 ms to "+
			"31 years and no date, such as nokv.TTL(time.Minute)")
	}
	return uint64(time.Duration(given[0]-1).Milliseconds() + 1), nil
}

func (db *DB) entry(row *pb.KeyValue) Entry {
	entry := Entry{Key: string(row.Key[len(db.prefix):]), Value: row.Value, Version: row.CommitTs}
	if entry.Value == nil {
		entry.Value = []byte{}
	}
	if row.ExpiryMs != 0 {
		entry.ExpiresAt = time.UnixMilli(int64(row.ExpiryMs))
	}
	return entry
}

// clone never returns nil.
func clone(value []byte) []byte { return append([]byte{}, value...) }

func mapped[From, To any](items []From, convert func(From) To) (results []To) {
	for _, item := range items {
		results = append(results, convert(item))
	}
	return results
}

func bytesOf(key string) []byte { return []byte(key) }

func values(entries []Entry, err error) ([][]byte, error) {
	return mapped(entries, func(entry Entry) []byte { return entry.Value }), err
}

func first[T any](items []T, err error) (item T, _ error) {
	if err == nil {
		item = items[0]
	}
	return item, err
}
