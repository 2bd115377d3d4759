// Package nokv is the client of NoKV, a transactional key-value database.
//
//	db, err := nokv.Connect(ctx, "127.0.0.1:20170", nokv.Config{})
//	...
//	err = db.Run(ctx, func(tx *nokv.Tx) error {
//		value, err := tx.Get("original")
//		tx.Put("copy", value)
//		return err
//	})
//
// Keys are strings of any bytes.
package nokv

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"regexp"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	pb "nokv/internal/txnpb"
)

const deletedKeysMax = 1000 // So many of the longest keys fit into a transaction.

var addressForm = regexp.MustCompile(`^[^/\s]+:\d+$`)

// Config has the settings of Connect. The zero value suits a cluster without TLS.
type Config struct {
	TLS            *tls.Config // RootCAs has the cluster's CA; Certificates may have a user's.
	User, Password string
	// Timeout applies if a context has no deadline: to each call, each transaction with all its
	// attempts, and each page of a scan. The default is 30 s.
	Timeout time.Duration
	// NoDiscovery restricts the client to the given addresses.
	NoDiscovery bool
}

// DB is a cluster. Goroutines may share it.
type DB struct {
	cluster *cluster
	prefix  string
	timeout time.Duration
}

// Connect connects to one or more stores, "HOST:PORT,...", and finds the others. It tries until
// the context's deadline, or else for 5 s.
func Connect(ctx context.Context, addresses string, config Config) (*DB, error) {
	c := &cluster{seeds: mapped(strings.Split(addresses, ","), strings.TrimSpace),
		options: config.dialOptions(), discovers: !config.NoDiscovery,
		links: map[string]*link{}, writeIDs: make(chan writeID, 2*writeIDsPerCall)}
	for _, address := range c.seeds {
		if !addressForm.MatchString(address) {
			return nil, newError(ErrInvalidArgument, "the address %q must be HOST:PORT,...", addresses)
		}
	}
	if config.User+config.Password != "" && (config.User == "" || config.TLS == nil) {
		return nil, newError(ErrInvalidArgument, "a password needs a user and TLS; set Config.TLS")
	}
	if config.Timeout != 0 && config.Timeout < time.Millisecond { // A bare 30 compiles, as 30 ns.
		return nil, newError(ErrInvalidArgument, "Config.Timeout must be at least 1 ms, not %v", config.Timeout)
	}
	c.ctx, c.close = context.WithCancel(context.Background())
	db := &DB{cluster: c, timeout: 5 * time.Second}
	ctx, cancel := db.limit(ctx)
	defer cancel()
	if _, failure := newAttempts(ctx).pick(c, ""); failure != nil {
		if db.Close(); failure.Kind == ErrUnavailable {
			failure.Message += ". Pass the address of a store, not of a Redis gateway; " +
				"for a cluster with TLS, pass its CA"
		}
		return nil, failure.wrap(failure.Kind, "can't connect")
	}
	if db.timeout = config.Timeout; db.timeout == 0 {
		db.timeout = 30 * time.Second
	}
	return db, nil
}

func (config Config) dialOptions() []grpc.DialOption {
	options := []grpc.DialOption{
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(32 << 20)), grpc.WithNoProxy(),
		// Fixed windows bound the memory of a scan that is read slowly, and need no pings.
		grpc.WithInitialWindowSize(4 << 20), grpc.WithInitialConnWindowSize(16 << 20),
	}
	if config.TLS == nil {
		return append(options, grpc.WithInsecure()) // Debian's gRPC lacks the package insecure.
	}
	if config.User != "" {
		secret := base64.StdEncoding.EncodeToString([]byte(config.User + ":" + config.Password))
		options = append(options, grpc.WithPerRPCCredentials(headers{"authorization": "Basic " + secret}))
	}
	return append(options, grpc.WithTransportCredentials(credentials.NewTLS(config.TLS)))
}

type headers map[string]string

func (h headers) RequireTransportSecurity() bool { return true }

func (h headers) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return h, nil
}

// Close ends the calls and connections of the database and of all its views. It never fails.
func (db *DB) Close() error {
	db.cluster.close()
	return nil
}

// WithPrefix returns a view that adds prefix to all keys, and removes it from results. The prefix
// can be the result of Pack.
func (db *DB) WithPrefix(prefix string) *DB {
	return &DB{cluster: db.cluster, prefix: keyBehind(db.prefix, prefix), timeout: db.timeout}
}

// Get returns the value, or nil if the key is absent.
func (db *DB) Get(ctx context.Context, key string) ([]byte, error) {
	entry, err := db.GetEntry(ctx, key)
	return entry.Value, err
}

// GetEntry returns the value with its version and expiry.
func (db *DB) GetEntry(ctx context.Context, key string) (Entry, error) {
	request := &pb.GetRequest{Key: []byte(keyBehind(db.prefix, key))}
	reply, err := db.call(ctx, string(request.Key), &pb.Call{Request: &pb.Call_Get{Get: request}})
	if found := reply.GetGet().GetFound(); found != nil {
		return db.entry(found), nil
	}
	return Entry{Key: key}, err
}

// GetMany returns the values of any number of keys, from one snapshot.
func (db *DB) GetMany(ctx context.Context, keys ...string) ([][]byte, error) {
	return (&Snapshot{db: db}).GetMany(ctx, keys...)
}

// Scan iterates over a range, in one snapshot.
func (db *DB) Scan(ctx context.Context, r Range, options ...ScanOption) *Rows {
	return (&Snapshot{db: db}).Scan(ctx, r, options...)
}

// Put sets a key.
func (db *DB) Put(ctx context.Context, key string, value []byte, ttl ...TTL) error {
	millis, err := ttlMillis(ttl)
	if err == nil {
		change := &pb.WriteRequest_Put{Put: clone(value)} // A queued attempt may outlast the call.
		_, err = db.write(ctx, key, &pb.WriteRequest{Change: change, TtlMs: millis})
	}
	return err
}

// Delete deletes a key, if it exists.
func (db *DB) Delete(ctx context.Context, key string) error {
	_, err := db.write(ctx, key, &pb.WriteRequest{Change: &pb.WriteRequest_Remove{Remove: true}})
	return err
}

// Add adds to a 64-bit integer in decimal text, and returns the sum. An absent key is 0.
func (db *DB) Add(ctx context.Context, key string, delta int64) (int64, error) {
	return db.write(ctx, key, &pb.WriteRequest{Change: &pb.WriteRequest_Add{Add: delta}})
}

// CompareAndSet sets the key, or deletes it for nil, if it has this version. An absent key has 0.
func (db *DB) CompareAndSet(ctx context.Context, key string, version uint64, value []byte,
	ttl ...TTL) (isSet bool, err error) {
	if _, err := ttlMillis(ttl); err != nil {
		return false, err
	} else if len(ttl) > 0 && value == nil {
		return false, newError(ErrInvalidArgument, "nil deletes the key, so it can't have a time to live")
	}
	err = db.Run(ctx, func(tx *Tx) error {
		entry, err := tx.GetEntry(key)
		if isSet = entry.Version == version; isSet && value == nil {
			tx.Delete(key)
		} else if isSet {
			tx.Put(key, value, ttl...)
		}
		return err
	})
	return isSet && err == nil, err
}

// DeleteRange deletes a range of any size, part by part. After an error, some keys may be deleted.
func (db *DB) DeleteRange(ctx context.Context, r Range) error {
	if r == (Range{}) {
		return errNoBound
	}
	// The call DeleteRange can't be repeated: a late first attempt would delete newer keys.
	rows := db.Scan(ctx, r, func(s *scan) { s.keyOnly = true })
	defer rows.Close()
	for {
		var keys []string
		for len(keys) < deletedKeysMax && rows.Next() {
			keys = append(keys, rows.Entry().Key)
		}
		if rows.Err() != nil {
			return rows.Err()
		}
		err := db.Run(ctx, func(tx *Tx) error { return tx.deleteExceptLocks(keys) })
		if err != nil || len(keys) < deletedKeysMax {
			return err
		}
	}
}

// Snapshot returns the database as it is now.
func (db *DB) Snapshot(ctx context.Context) (*Snapshot, error) {
	snapshot := &Snapshot{db: db}
	if err := snapshot.begin(ctx); err != nil {
		return nil, err
	}
	return snapshot, nil
}

// SnapshotAt returns the database as it was at a version. See also VersionAt.
func (db *DB) SnapshotAt(version uint64) (*Snapshot, error) {
	if err := checkVersion(version); err != nil {
		return nil, err
	}
	return &Snapshot{db, version}, nil
}

func checkVersion(version uint64) error {
	if version < uint64(dateBound.Milliseconds())<<counterBits {
		return newError(ErrInvalidArgument,
			"%d is not the version of a snapshot, an entry or a commit; see VersionAt", version)
	}
	return nil
}
