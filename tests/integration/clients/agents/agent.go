// Makes the calls of ../README.md with the Go package.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"nokv"
)

type command struct {
	Op, Key, Prefix, Start, End, Tuple, Address, User, Password, Cert string
	Value, CA                                                         *string
	Limit, TTL                                                        *int
	Times, Count, Take                                                int
	Timeout, Cancel                                                   time.Duration
	Time                                                              int64
	At, Version                                                       uint64 `json:",string"`
	Reverse, Previous, Unchecked, Alone, High                         bool
	Parts                                                             []any
}

var (
	input   = json.NewDecoder(os.Stdin)
	db      *nokv.DB
	commits *nokv.Watcher
	lock    *nokv.Lock
)

func main() { _ = serve(nil) }

func serve(tx *nokv.Tx) error {
	if tx != nil {
		fmt.Println("attempt")
	}
	for {
		c := command{Times: 1}
		if err := input.Decode(&c); err != nil || c.Op == "commit" {
			return err
		} else if c.Op == "fail" {
			return errors.New("given up")
		}
		fmt.Println(c.answer(tx))
	}
}

func ok(err error) string { return must("ok", err) }

func must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

func (c command) answer(tx *nokv.Tx) (result any) {
	defer func() {
		switch err := recover().(type) {
		case *nokv.Error:
			result = strings.ToUpper(strings.ReplaceAll(err.Kind.Error(), " ", "_")) + ": " + err.Message
		case error:
			result = "OTHER: " + err.Error()
		}
	}()
	ctx, cancel := context.Background(), context.CancelFunc(nil)
	if c.Timeout > 0 {
		ctx, cancel = context.WithTimeout(ctx, c.Timeout*time.Millisecond)
		time.AfterFunc(c.Timeout*time.Millisecond+time.Minute, cancel) // Never before the deadline.
	} else if c.Cancel > 0 {
		ctx, cancel = context.WithCancel(ctx)
		time.AfterFunc(c.Cancel*time.Millisecond, cancel)
	}
	if c.Op == "put" && c.Tuple != "" {
		c.Key = nokv.MustPack(c.Tuple, 1)
	}
	if c.High {
		c.Key, c.End = "\xff"+c.Key, "\xff\xff"
	}
	if tx != nil {
		return c.inTransaction(tx)
	}
	return c.read(ctx)
}

func (c command) inTransaction(tx *nokv.Tx) any {
	switch c.Op {
	case "get":
		return show(must(tx.Get(c.Key)))
	case "many", "apart":
		return show(must(tx.GetMany(c.keys()...))...)
	case "scan", "count":
		return c.rows(tx.Scan(c.span(), c.scanOptions()...))
	case "put":
		tx.Put(c.Key, c.value(), c.ttl()...)
	case "fill":
		for number := 0; number < c.Count; number++ {
			tx.Put(fmt.Sprint(c.Key, number), c.value())
		}
	case "delete":
		tx.Delete(c.Key)
	case "clear":
		tx.DeleteRange(c.span())
	case "check":
		ok(lock.Check(tx))
	default:
		return "unknown call"
	}
	return "ok"
}

func (c command) read(ctx context.Context) any {
	var on interface {
		Get(context.Context, string) ([]byte, error)
		GetMany(context.Context, ...string) ([][]byte, error)
		Scan(context.Context, nokv.Range, ...nokv.ScanOption) *nokv.Rows
	} = db
	if at := c.At + nokv.VersionAt(time.UnixMilli(c.Time)); at != 0 {
		on = must(db.SnapshotAt(at))
	}
	switch c.Op {
	case "pack":
		return hex.EncodeToString([]byte(nokv.MustPack(parts(c.Parts)...)))
	case "repack":
		parts := must(nokv.Unpack(string(must(hex.DecodeString(c.Key)))))
		return hex.EncodeToString([]byte(nokv.MustPack(parts...)))
	case "badkey":
		return must(nokv.Pack("a", struct{}{}))
	case "get":
		return show(must(on.Get(ctx, c.Key)))
	case "version":
		return must(db.GetEntry(ctx, c.Key)).Version
	case "expires":
		return !must(db.GetEntry(ctx, c.Key)).ExpiresAt.IsZero()
	case "many":
		return show(must(on.GetMany(ctx, c.keys()...))...)
	case "scan", "count":
		return c.rows(on.Scan(ctx, c.span(), c.scanOptions()...))
	case "snapshot":
		return must(db.Snapshot(ctx)).Version()
	case "keep":
		return ok(on.(*nokv.Snapshot).Keep(ctx, time.Duration(c.ttl()[0])))
	case "watch":
		after := only(c.Version != 0, nokv.After(c.Version))
		commits = db.Watch(ctx, c.span(), append(after, only(c.Previous, nokv.Previous())...)...)
		return ok(commits.Err())
	case "next":
		commits.Next()
		text := fmt.Sprint(commits.Commit().Version)
		for _, change := range commits.Commit().Changes {
			if c.Previous {
				change.Value = change.Previous
			}
			text += " " + change.Key + "=" + show(change.Value)
		}
		return must(text, commits.Err())
	}
	return c.change(ctx)
}

func (c command) change(ctx context.Context) any {
	switch c.Op {
	case "connect":
		db = must(nokv.Connect(ctx, c.Address, c.config())).WithPrefix(c.Prefix)
		return "ok"
	case "put":
		return ok(db.Put(ctx, c.Key, c.value(), c.ttl()...))
	case "view":
		if c.Tuple != "" {
			c.Key = nokv.MustPack(c.Tuple)
		}
		db = db.WithPrefix(c.Key)
		return "ok"
	case "baretimeout":
		return must(nokv.Connect(ctx, c.Address, nokv.Config{Timeout: 30}))
	case "barettl":
		return ok(db.Put(ctx, "a", nil, 60))
	case "delete":
		return ok(db.Delete(ctx, c.Key))
	case "clear":
		return ok(db.DeleteRange(ctx, c.span()))
	case "add":
		return must(db.Add(ctx, c.Key, int64(c.Count)))
	case "cas":
		return must(db.CompareAndSet(ctx, c.Key, c.Version, c.value(), c.ttl()...))
	case "run":
		return ok(db.Run(ctx, serve, only(c.Unchecked, nokv.SnapshotIsolation())...))
	case "lock":
		lock = must(db.Lock(ctx, c.Key, c.ttl()...))
		return lock.Token()
	case "held":
		select {
		case <-lock.Done():
			return false
		default:
			return true
		}
	case "release":
		return ok(lock.Release(ctx))
	case "burst":
		results := make(chan error, c.Count)
		for number := 0; number < c.Count; number++ {
			go func(number int) { results <- work(ctx, c.Key, number) }(number)
		}
		for number := 0; number < c.Count; number++ {
			ok(<-results)
		}
		return "ok"
	case "close":
		return ok(db.Close())
	}
	return "unknown call"
}

func work(ctx context.Context, key string, number int) error {
	if key != "" {
		return db.Run(ctx, func(tx *nokv.Tx) error {
			value, err := tx.Get(key)
			old, _ := strconv.Atoi(string(value))
			tx.Put(key, []byte(strconv.Itoa(old+1)))
			return err
		})
	}
	key = fmt.Sprint("burst/", number)
	if _, err := db.Add(ctx, key, int64(number)); err != nil {
		return err
	}
	if value, err := db.Get(ctx, key); string(value) != fmt.Sprint(number) {
		return fmt.Errorf("%s is %q: %w", key, value, err)
	}
	return nil
}

func (c command) config() nokv.Config {
	config := nokv.Config{User: c.User, Password: c.Password, NoDiscovery: c.Alone, Timeout: time.Minute}
	if c.CA != nil {
		if config.TLS = (&tls.Config{}); *c.CA != "" {
			config.TLS.RootCAs = x509.NewCertPool()
			config.TLS.RootCAs.AppendCertsFromPEM(must(os.ReadFile(*c.CA)))
		}
	}
	if c.Cert != "" {
		config.TLS.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(c.Cert, c.Key))}
	}
	return config
}

func only[T any](isWanted bool, options ...T) []T {
	return map[bool][]T{true: options}[isWanted]
}

func (c command) keys() []string { return strings.Split(strings.Repeat(","+c.Key, c.Times), ",")[1:] }

func (c command) value() []byte {
	if c.Value == nil {
		return nil
	}
	return []byte(strings.Repeat(*c.Value, c.Times))
}

func (c command) ttl() []nokv.TTL {
	if c.TTL == nil {
		return nil
	}
	return []nokv.TTL{nokv.TTL(time.Duration(*c.TTL) * time.Millisecond)}
}

func (c command) span() nokv.Range {
	if c.Tuple != "" {
		return nokv.TuplePrefix(nokv.MustPack(c.Tuple))
	} else if c.Prefix != "" {
		return nokv.Prefix(c.Prefix)
	}
	return nokv.Range{Start: c.Start, End: c.End}
}

func (c command) scanOptions() []nokv.ScanOption {
	options := only(c.Reverse, nokv.Reverse())
	if c.Limit != nil {
		return append(options, nokv.Limit(*c.Limit))
	}
	return options
}

func (c command) rows(rows *nokv.Rows) any {
	defer rows.Close()
	shown, count := []string{}, 0
	for ; (c.Take == 0 || count < c.Take) && rows.Next(); count++ {
		if c.Op == "scan" {
			shown = append(shown, rows.Entry().Key+"="+show(rows.Entry().Value))
		}
	}
	return must(map[string]any{"scan": strings.Join(shown, " "), "count": count}[c.Op], rows.Err())
}

func show(values ...[]byte) string {
	texts := make([]string, len(values))
	for i, value := range values {
		if texts[i] = string(value); value == nil {
			texts[i] = "-"
		} else if len(value) > 100_000 {
			texts[i] = fmt.Sprint(len(value), "B")
		}
	}
	return strings.Join(texts, " ")
}

func parts(typed []any) (all []any) {
	for _, each := range typed {
		part := each.([]any)[1]
		switch each.([]any)[0] {
		case "bytes":
			part = must(hex.DecodeString(part.(string)))
		case "cut":
			part = part.(string)[:2]
		case "int":
			part = must(strconv.ParseInt(part.(string), 10, 64))
		case "float":
			part = must(strconv.ParseFloat(part.(string), 64))
		case "tuple":
			part = parts(part.([]any))
		}
		all = append(all, part)
	}
	return all
}
