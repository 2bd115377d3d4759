package nokv

import (
	"context"
	"sync"
	"time"

	pb "nokv/internal/txnpb"
)

const (
	writeTimeMax = time.Minute            // A later deadline would delay ErrOutcomeUnknown.
	timePatience = 250 * time.Millisecond // The wait for the cluster's time, before the estimate decides.
	// The cluster's time runs 1 % slower while it is ahead of PD's clock.
	clusterMilli = time.Millisecond * 100 / 99
)

// clusterTime is a low estimate of the cluster's time, in Unix milliseconds.
type clusterTime struct {
	mu        sync.Mutex
	newest    uint64 // A timestamp.
	arrivedAt time.Time
}

func (t *clusterTime) learn(reply *pb.Reply) {
	timestamp := reply.GetBegin().GetStartTs() | reply.GetBeginAndGet().GetStartTs() |
		reply.GetBatchGet().GetReadTs() // A reply has only one of them.
	if ids := reply.GetGetWriteIds().GetIds(); len(ids) > 0 {
		timestamp = ids[0]
	} else if timestamp == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if timestamp > t.newest {
		t.newest, t.arrivedAt = timestamp, time.Now()
	}
}

// at also returns the time that a timestamp has proved.
func (t *clusterTime) at(moment time.Time) (estimate, proved int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	proved = int64(t.newest >> 18)
	return proved + int64(moment.Sub(t.arrivedAt)/clusterMilli), proved
}

// setDeadline returns 0 unless the call writes. The context must have a deadline.
func (db *DB) setDeadline(ctx context.Context, call *pb.Call, needed time.Duration) int64 {
	var field *uint64
	if commit := call.GetCommit(); commit != nil {
		field = &commit.DeadlineMs
	} else if write := call.GetWrite(); write != nil {
		field = &write.DeadlineMs
	} else {
		return 0
	}
	end, _ := ctx.Deadline()
	if latest := time.Now().Add(needed + writeTimeMax); latest.Before(end) {
		end = latest
	}
	deadline, _ := db.cluster.time.at(end)
	*field = uint64(deadline)
	return deadline
}

// outlast waits until the stores refuse a write with this deadline. Reads then tell its outcome.
func (db *DB) outlast(ctx context.Context, deadline int64) {
	for ctx.Err() != context.Canceled && db.cluster.ctx.Err() == nil {
		estimate, proved := db.cluster.time.at(time.Now())
		if proved > deadline {
			return
		} else if estimate <= deadline {
			time.Sleep(10 * time.Millisecond) // The context may have expired already.
			continue
		}
		asking, cancel := context.WithTimeout(context.Background(), timePatience)
		_, err := db.call(asking, "", &pb.Call{Request: &pb.Call_Begin{Begin: &pb.BeginRequest{}}})
		if cancel(); err != nil {
			return
		}
	}
}
