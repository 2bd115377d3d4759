package nokv

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "nokv/internal/txnpb"
)

const (
	service       = "/nokv.txn.v1.Transactions/"
	attemptTime   = 3 * time.Second // Covers the election of a new leader.
	silenceMax    = 2500 * time.Millisecond
	callBytesMax  = 60 << 10
	batchBytes    = 128 << 10 // One more call still fits into a message.
	batchCallsMax = 1024
)

var errNoAnswer = newError(ErrUnavailable, "no answer")

// link is one connection to one address, with its shared stream. It is never reused after its end.
type link struct {
	address    string
	conn       *grpc.ClientConn // Set before isAdmitted.
	isAdmitted atomic.Bool
	ending     atomic.Pointer[ending]
	cancel     context.CancelFunc
	unsent     chan *pb.Call
	streamOver chan struct{}

	mu                    sync.Mutex
	waiting               map[uint64]chan *pb.Reply
	lastID                uint64
	servedAt, silentSince time.Time
}

type ending struct {
	failure *Error
	at      time.Time
}

func newLink(c *cluster, address string) *link {
	ctx, cancel := context.WithCancel(c.ctx)
	l := &link{address: address, cancel: cancel, unsent: make(chan *pb.Call, batchCallsMax),
		streamOver: make(chan struct{}), waiting: map[uint64]chan *pb.Reply{}}
	go func() { l.end(l.run(ctx, c)) }()
	return l
}

func (l *link) isReady() bool { return l != nil && l.isAdmitted.Load() && l.ending.Load() == nil }

// end fails all calls, so that their callers repeat them elsewhere.
func (l *link) end(failure *Error) {
	l.ending.CompareAndSwap(nil, &ending{failure, time.Now()})
	l.cancel()
}

func (l *link) served() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.servedAt, l.silentSince = time.Now(), time.Time{}
}

// missed ends a link that serves no call. A load balancer can then choose another store.
func (l *link) missed(sentAt time.Time, failure *Error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if failure.Reason == "BUSY" || l.servedAt.After(sentAt) {
		return
	}
	if l.silentSince.IsZero() || sentAt.Before(l.silentSince) {
		l.silentSince = sentAt
	}
	if time.Since(l.silentSince) > silenceMax {
		l.end(failure)
	}
}

// attempt sends a call once: in the shared stream if possible, or else as a unary call.
func (l *link) attempt(ctx context.Context, call *pb.Call, isLarge bool) (*pb.Reply, *Error) {
	select {
	case <-l.streamOver:
	default:
		if !isLarge {
			return l.share(ctx, call)
		}
	}
	// A request and its response have the same field number in Call and Reply.
	reply := &pb.Reply{}
	from, to := call.ProtoReflect(), reply.ProtoReflect()
	field := from.WhichOneof(from.Descriptor().Oneofs().Get(0))
	response := to.Mutable(to.Descriptor().Fields().ByNumber(field.Number())).Message().Interface()
	return reply, l.invoke(ctx, from.Get(field).Message().Interface(), response)
}

func methodOf(request proto.Message) string {
	name := request.ProtoReflect().Descriptor().Name()
	return string(name[:len(name)-len("Request")])
}

func (l *link) invoke(ctx context.Context, request, response proto.Message) *Error {
	if err := l.conn.Invoke(ctx, service+methodOf(request), request, response); err != nil {
		return errorOfCall(methodOf(request), err)
	}
	return nil
}

func (l *link) share(ctx context.Context, call *pb.Call) (*pb.Reply, *Error) {
	call = &pb.Call{Request: call.Request, TimeoutMs: 1}
	deadline, _ := ctx.Deadline()
	if left := time.Until(deadline).Milliseconds(); left > 0 {
		call.TimeoutMs = uint32(left)
	}
	replies := make(chan *pb.Reply, 1)
	l.mu.Lock()
	l.lastID++
	call.Id, l.waiting[l.lastID] = l.lastID, replies
	l.mu.Unlock()
	defer l.forget(call.Id)
	for unsent := l.unsent; ; unsent = nil {
		select {
		case unsent <- call:
		case reply := <-replies:
			if failure := reply.GetError(); failure != nil {
				return nil, errorOf(failure)
			}
			return reply, nil
		case <-l.streamOver:
			return nil, newError(ErrUnavailable, "the stream has ended")
		case <-ctx.Done():
			return nil, errNoAnswer
		}
	}
}

func (l *link) forget(id uint64) chan *pb.Reply {
	l.mu.Lock()
	defer l.mu.Unlock()
	replies := l.waiting[id]
	delete(l.waiting, id)
	return replies
}

func (l *link) run(ctx context.Context, c *cluster) *Error {
	var err error
	if l.conn, err = grpc.Dial(l.address, c.options...); err != nil {
		return errorOfCall("Dial", err)
	}
	defer l.conn.Close()
	greeting, cancel := context.WithTimeout(ctx, attemptTime)
	defer cancel()
	description := &pb.GetClusterResponse{}
	if failure := l.invoke(greeting, &pb.GetClusterRequest{}, description); failure != nil {
		return failure
	}
	if failure := c.admit(description); failure != nil {
		return failure
	}
	l.isAdmitted.Store(true)
	failure := errorOfCall("Multiplex", l.receive(ctx, c))
	// A store that refuses only the stream still serves unary calls.
	if failure.Kind != ErrUnsupported && failure.Reason != "BUSY" {
		l.end(failure)
	}
	close(l.streamOver)
	<-ctx.Done()
	return failure
}

func (l *link) receive(ctx context.Context, c *cluster) error {
	kind := &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}
	stream, err := l.conn.NewStream(ctx, kind, service+"Multiplex")
	if err != nil {
		return err
	}
	go l.send(stream)
	for {
		response := &pb.MultiplexResponse{}
		if err := stream.RecvMsg(response); err != nil {
			return err
		}
		for _, leader := range response.Leaders {
			c.learn(leader)
		}
		for _, reply := range response.Replies {
			if replies := l.forget(reply.Id); replies != nil {
				replies <- reply
			}
		}
	}
}

// send joins the calls that were queued while the last message was sent.
func (l *link) send(stream grpc.ClientStream) {
	for {
		var calls []*pb.Call
		for size := 0; size == 0 || len(l.unsent) > 0 && size < batchBytes && len(calls) < batchCallsMax; {
			select {
			case call := <-l.unsent:
				calls, size = append(calls, call), size+proto.Size(call)
			case <-l.streamOver:
				return
			}
			if len(calls) == 1 {
				runtime.Gosched() // Callers that the same response has woken can join.
			}
		}
		if stream.SendMsg(&pb.MultiplexRequest{Calls: calls, WantsLeaders: true}) != nil {
			return // RecvMsg gets the reason.
		}
	}
}
