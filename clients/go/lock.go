package nokv

import (
	"context"
	"errors"
	"time"
)

// A lock has two keys behind its name. The lease expires unless it is renewed. The version of the
// other key is the fencing token, so renewals don't disturb guarded transactions.
const leaseKey, tokenKey = "/lease", "/token"

// Lock is a lock for one holder at a time. It is renewed in the background.
type Lock struct {
	db    *DB // Its prefix is the name.
	token uint64
	held  context.Context
	stop  context.CancelFunc
}

// Lock waits for a lock until the context ends. Others can take it ttl after this process stops,
// by default 15 s.
func (db *DB) Lock(ctx context.Context, name string, ttl ...TTL) (*Lock, error) {
	if len(ttl) == 0 {
		ttl = []TTL{TTL(15 * time.Second)}
	}
	for l := (&Lock{db: db.WithPrefix(name)}); ; {
		var lease Entry
		version, err := l.db.run(ctx, func(tx *Tx) (err error) {
			if lease, err = tx.GetEntry(leaseKey); lease.Value == nil {
				tx.Put(leaseKey, nil, ttl...)
				tx.Put(tokenKey, nil)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
		if lease.Value == nil {
			l.token = version
			l.held, l.stop = context.WithCancel(db.cluster.ctx)
			go l.keep(time.Duration(ttl[0]))
			return l, nil
		}
		if err := l.awaitEnd(ctx, lease, version); err != nil {
			return nil, err
		}
	}
}

// Token returns the fencing token. It grows with each new holder.
func (l *Lock) Token() uint64 { return l.token }

// Done is closed once the lock may be lost. Only Check and Token are safe against pauses.
func (l *Lock) Done() <-chan struct{} { return l.held.Done() }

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

func (l *Lock) keep(ttl time.Duration) {
	defer l.stop()
	for err := error(nil); err == nil && sleep(l.held, ttl/3); {
		ctx, cancel := context.WithTimeout(l.held, ttl/3*2)
		err = l.db.Run(ctx, func(tx *Tx) error {
			tx.Put(leaseKey, nil, TTL(ttl))
			return l.Check(tx)
		})
		cancel()
	}
}
