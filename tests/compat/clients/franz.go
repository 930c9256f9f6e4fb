// franz write|read BROKERS TOPIC COUNT PER_SECOND: as kafkajs.js, with franz-go.
// franz copy BROKERS INPUT OUTPUT: copies exactly once, and aborts every fourth transaction on purpose.
// With GROUP_PROTOCOL=consumer its group uses KIP-848.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

var printing sync.Mutex

func report(name string, r *kgo.Record) {
	printing.Lock()
	defer printing.Unlock()
	fmt.Printf("{\"name\":%q,\"partition\":%d,\"offset\":%d,\"value\":%q}\n", name, r.Partition, r.Offset, r.Value)
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

func write(client *kgo.Client, topic string, count, perSecond int) {
	began := time.Now()
	for number := 0; number < count; number++ {
		record := &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(number))}
		client.Produce(context.Background(), record, func(r *kgo.Record, err error) {
			if err != nil {
				fail(err)
			}
			report("producer_send_success", r)
		})
		time.Sleep(time.Until(began.Add(time.Duration(number) * time.Second / time.Duration(perSecond))))
	}
	if err := client.Flush(context.Background()); err != nil {
		fail(err)
	}
}

func read(client *kgo.Client) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		for _, each := range fetches.Errors() {
			// It says that the group's coordinator is gone, and finds the next one by itself.
			var session *kgo.ErrGroupSession
			if !errors.As(each.Err, &session) && ctx.Err() == nil {
				fail(each.Err)
			}
		}
		fetches.EachRecord(func(r *kgo.Record) { report("record_data", r) })
	}
}

func copyRecords(options []kgo.Opt, output string) {
	session, err := kgo.NewGroupTransactSession(append(options, kgo.TransactionalID(output), kgo.FetchMaxWait(50*time.Millisecond))...)
	if err != nil {
		fail(err)
	}
	ctx := context.Background()
	for turn := 0; ; turn++ {
		fetches := session.PollRecords(ctx, 10)
		if err := session.Begin(); err != nil {
			fail(err)
		}
		var copies []*kgo.Record
		fetches.EachRecord(func(r *kgo.Record) { copies = append(copies, &kgo.Record{Topic: output, Key: r.Key, Value: r.Value}) })
		written := session.ProduceSync(ctx, copies...).FirstErr() == nil
		if _, err := session.End(ctx, kgo.TransactionEndTry(written && turn%4 != 2)); err != nil {
			fail(err)
		}
	}
}

// TLS and login from a JSON object of librdkafka's properties.
func security(text string) []kgo.Opt {
	var login map[string]string
	if err := json.Unmarshal([]byte(text), &login); err != nil {
		fail(err)
	}
	ca, err := os.ReadFile(login["ssl.ca.location"])
	if err != nil {
		fail(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	user, password := login["sasl.username"], login["sasl.password"]
	switch login["sasl.mechanism"] {
	case "PLAIN":
		return []kgo.Opt{kgo.DialTLSConfig(config), kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism())}
	case "SCRAM-SHA-256":
		return []kgo.Opt{kgo.DialTLSConfig(config), kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism())}
	case "SCRAM-SHA-512":
		return []kgo.Opt{kgo.DialTLSConfig(config), kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())}
	}
	own, err := tls.LoadX509KeyPair(login["ssl.certificate.location"], login["ssl.key.location"])
	if err != nil {
		fail(err)
	}
	config.Certificates = []tls.Certificate{own}
	return []kgo.Opt{kgo.DialTLSConfig(config)}
}

func main() {
	topic := os.Args[3]
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(os.Args[2], ",")...), kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil))}
	if login := os.Getenv("KAFKA_LOGIN"); login != "" {
		options = append(options, security(login)...)
	}
	if os.Args[1] != "write" {
		options = append(options, kgo.ConsumerGroup(topic), kgo.ConsumeTopics(topic), kgo.SessionTimeout(10*time.Second),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if os.Getenv("GROUP_PROTOCOL") == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	if os.Args[1] == "copy" {
		copyRecords(options, os.Args[4])
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		fail(err)
	}
	defer client.Close()
	if os.Args[1] == "read" {
		read(client)
		return
	}
	count, _ := strconv.Atoi(os.Args[4])
	perSecond, _ := strconv.Atoi(os.Args[5])
	write(client, topic, count, perSecond)
}
