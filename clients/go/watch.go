package nokv

import (
	"context"
	"io"
	"time"

	"google.golang.org/protobuf/proto"

	pb "nokv/internal/txnpb"
)

const stallsMax = 5 // Responses without progress, one a second, before another store is tried.

// Commit has all watched changes of one version. A watch After this version continues behind them.
type Commit struct {
	Version uint64
	Changes []Change
}

// Change is a put, or a delete if Value is nil.
type Change struct {
	Entry
	Previous []byte // The value before, if there was one and the watch has asked for it.
}

// Watcher iterates over commits. It is for one goroutine; others end it through its context.
type Watcher struct {
	iterator[Commit]
	db                  *DB
	stream              stream
	wantsPrevious       bool
	wantsProgress       bool
	delivered, resolved uint64
	historyID           string
	pending             []Commit
	stalls, stallsMax   int
}

// WatchOption is After, Previous or Progress.
type WatchOption func(*Watcher)

// After starts a watch behind the version of a snapshot or a commit.
func After(version uint64) WatchOption {
	return func(w *Watcher) { w.delivered, w.err = version, checkVersion(version) }
}

// Previous gives each change the value before it.
func Previous() WatchOption { return func(w *Watcher) { w.wantsPrevious = true } }

// Progress adds commits without changes, which tell about once a second how far the watch is.
func Progress() WatchOption { return func(w *Watcher) { w.wantsProgress = true } }

// Watch iterates over the commits in a range, by default from now on, until the context ends.
func (db *DB) Watch(ctx context.Context, r Range, options ...WatchOption) *Watcher {
	r = r.behind(db.prefix)
	w := &Watcher{db: db, stallsMax: stallsMax}
	w.stream = stream{ctx: ctx, cluster: db.cluster, method: "Watch", key: r.Start}
	w.stream.resume = func() proto.Message {
		w.pending = nil // These changes come again.
		return &pb.WatchRequest{Ranges: []*pb.KeyRange{r.onWire()}, AfterTs: w.delivered,
			HistoryId: w.historyID, WithPrevious: w.wantsPrevious}
	}
	w.next, w.close = w.nextCommit, w.stream.close
	for _, option := range options {
		option(w)
	}
	if start := (Snapshot{db, w.delivered}); w.err == nil {
		w.err = start.begin(ctx)
		w.delivered = start.version
	}
	return w
}

// Commit returns the current commit. It stays valid.
func (w *Watcher) Commit() Commit { return w.item }

func (w *Watcher) nextCommit() (Commit, error) {
	for {
		if len(w.pending) > 1 || len(w.pending) == 1 && w.pending[0].Version <= w.resolved {
			commit := w.pending[0]
			w.delivered, w.pending = commit.Version, w.pending[1:]
			return commit, nil
		}
		if w.resolved > w.delivered {
			if w.delivered = w.resolved; w.wantsProgress {
				return Commit{Version: w.delivered}, nil
			}
		}
		response := &pb.WatchResponse{}
		switch err := w.stream.next(w.stream.ctx, response); err {
		case nil:
			w.take(response)
		case io.EOF: // Only a proxy ends a watch without an error.
			w.stream.close()
			sleep(w.stream.ctx, time.Second)
		default:
			return Commit{}, err
		}
	}
}

func (w *Watcher) take(response *pb.WatchResponse) {
	w.resolved, w.historyID = response.ResolvedTs, response.HistoryId
	if len(response.Transactions) > 0 || w.resolved > w.delivered {
		w.stalls, w.stallsMax = 0, stallsMax
	} else if w.stalls++; w.stalls > w.stallsMax {
		w.stream.close()
		w.stream.link.missed(time.Now().Add(-stallsMax*time.Second),
			newError(ErrUnavailable, "the store makes no progress"))
		w.stallsMax *= 3 // Catching up may need longer.
	}
	for _, part := range response.Transactions {
		if len(w.pending) == 0 || w.pending[len(w.pending)-1].Version != part.CommitTs {
			w.pending = append(w.pending, Commit{Version: part.CommitTs})
		}
		last := &w.pending[len(w.pending)-1]
		for _, change := range part.Changes {
			entry := Change{Entry: w.db.entry(&pb.KeyValue{Key: change.Key, Value: change.Value,
				CommitTs: part.CommitTs, ExpiryMs: change.ExpiryMs})}
			if change.Previous != nil {
				entry.Previous = clone(change.Previous.Value)
			}
			if change.IsDelete {
				entry.Value = nil
			}
			last.Changes = append(last.Changes, entry)
		}
	}
}
