package nokv

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"
)

// A lock has two keys behind its name. The lease expires unless it is renewed. The version of the
// other key is the fencing token, so renewals don't disturb guarded transactions.
const leaseKey, tokenKey = "/lease", "/token"

const (
	lockTTLMin = 500 * time.Millisecond
	// Parts of the ttl. The rest covers late timers and clock drift.
	renewedAt, lostAt = 0.25, 0.9
	lateAnswersMax    = 3
)

// Lock is a lock for one holder at a time. It is renewed in the background.
type Lock struct {
	db          *DB // Its prefix is the name.
	ttl         TTL
	token       uint64
	requestedAt atomic.Pointer[time.Time] // Of the newest lease that the stores have confirmed.
	held        context.Context
	stop        context.CancelFunc
}

// Lock waits for a lock until the context ends. Others can take it ttl after this process stops,
// by default 15 s.
func (db *DB) Lock(ctx context.Context, name string, ttl ...TTL) (*Lock, error) {
	l := &Lock{db: db.WithPrefix(name), ttl: TTL(15 * time.Second)}
	if len(ttl) > 0 {
		l.ttl = ttl[0]
	}
	if _, err := ttlMillis(ttl); err != nil {
		return nil, err
	} else if l.ttl < TTL(lockTTLMin) {
		return nil, newError(ErrInvalidArgument, "a lock needs a time to live of 500 ms or more")
	}
	for lateAnswers := 0; lateAnswers < lateAnswersMax; {
		var lease Entry
		version, err := l.db.run(ctx, func(tx *Tx) (err error) {
			now := time.Now()
			if lease, err = tx.GetEntry(leaseKey); lease.Value == nil {
				l.requestedAt.Store(&now)
				tx.Put(leaseKey, nil, l.ttl)
				tx.Put(tokenKey, nil)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		if lease.Value != nil {
			if err := l.awaitEnd(ctx, lease, version); err != nil {
				return nil, err
			}
		} else if l.left(lostAt) > 0 {
			l.token = version
			l.held, l.stop = context.WithCancel(db.cluster.ctx)
			go l.keep()
			go l.expire()
			return l, nil
		} else {
			lateAnswers++
		}
	}
	return nil, newError(ErrUnavailable,
		"the lock %q expires before the answer comes; raise its ttl", l.db.prefix)
}

// Token returns the fencing token. It grows with each new holder.
func (l *Lock) Token() uint64 { return l.token }

// Done is closed before another client can get the lock.
func (l *Lock) Done() <-chan struct{} {
	if l.left(lostAt) <= 0 { // After a pause, the caller may run before the timer.
		l.stop()
	}
	return l.held.Done()
}

// Check lets tx commit only if no other client has taken the lock. It returns ErrLockLost.
func (l *Lock) Check(tx *Tx) error {
	entry, err := first(tx.read(l.db.prefix, tokenKey))
	if err == nil && entry.Version != l.token {
		err = newError(ErrLockLost, "this client no longer holds the lock %q", l.db.prefix)
	}
	tx.reads[l.db.prefix+tokenKey] = false // Also with snapshot isolation.
	return tx.fail(err)
}

// Release frees the lock, unless it is lost.
func (l *Lock) Release(ctx context.Context) error {
	l.stop()
	err := l.db.Run(ctx, func(tx *Tx) error {
		err := l.Check(tx)
		tx.Delete(leaseKey)
		tx.Delete(tokenKey)
		return err
	})
	if errors.Is(err, ErrLockLost) {
		return nil
	}
	return err
}

// deleteExceptLocks leaves the keys of held locks. Without them, a second client could take such a
// lock.
func (tx *Tx) deleteExceptLocks(keys []string) error {
	var pairs []string
	for _, key := range keys {
		if key = tx.prefix + key; strings.HasSuffix(key, leaseKey) || strings.HasSuffix(key, tokenKey) {
			name := key[:strings.LastIndex(key, "/")]
			pairs = append(pairs, name+leaseKey, name+tokenKey)
		}
	}
	found, err := tx.read("", pairs...)
	held := map[string]bool{}
	for ; len(found) > 0; found = found[2:] {
		lease, token := found[0], found[1]
		if !lease.ExpiresAt.IsZero() && token.Value != nil && len(lease.Value)+len(token.Value) == 0 {
			held[lease.Key], held[token.Key] = true, true
		}
	}
	for _, key := range keys {
		if !held[tx.prefix+key] {
			tx.Delete(key)
		}
	}
	return err
}

func (l *Lock) awaitEnd(ctx context.Context, lease Entry, after uint64) error {
	commits := l.db.Watch(ctx, Range{leaseKey, leaseKey + "\x00"}, After(after), Progress())
	defer commits.Close()
	for commits.Next() {
		if c := commits.Commit(); len(c.Changes) > 0 || c.Version > VersionAt(lease.ExpiresAt) {
			return nil
		}
	}
	if ctx.Err() != nil {
		message := "another client holds the lock " + l.db.prefix
		return &Error{Kind: ErrUnavailable, Message: message, cause: ctx.Err()}
	}
	if err := commits.Err(); !errors.Is(err, ErrSnapshotTooOld) && !errors.Is(err, ErrUnavailable) {
		return err
	}
	return nil
}

// left returns the time until this part of the lease is over.
func (l *Lock) left(part float64) time.Duration {
	since := l.requestedAt.Load()
	age := time.Since(*since)
	// The monotonic clock misses a machine's suspension.
	if wall := time.Since(since.Round(0)); wall > age {
		age = wall
	}
	return time.Duration(float64(l.ttl)*part) - age
}

// expire closes Done in time, also while a renewal hangs.
func (l *Lock) expire() {
	defer l.stop()
	for l.left(lostAt) > 0 && sleep(l.held, l.left(lostAt)) {
	}
}

func (l *Lock) keep() {
	defer l.stop()
	for sleep(l.held, l.left(renewedAt)) && l.left(lostAt) > 0 {
		var now time.Time
		ctx, cancel := context.WithTimeout(l.held, time.Duration(l.ttl))
		err := l.db.Run(ctx, func(tx *Tx) error {
			now = time.Now()
			tx.Put(leaseKey, nil, l.ttl)
			return l.Check(tx)
		})
		if cancel(); err != nil {
			return
		}
		l.requestedAt.Store(&now)
	}
}
