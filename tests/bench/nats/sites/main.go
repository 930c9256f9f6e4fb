// nats-sites: what `edgelog-sites windows` does at Mosquitto, at one NATS server with JetStream. Each site has its own
// TLS connection and certificate, and waits for the acknowledgement of each event. One more connection consumes the
// stream and checks it. Used by tests/bench/fleet_nats.py.
//
// It prints a line of JSON once all are connected. Then each line of standard input gives the seconds of a window, and
// a line of JSON follows when all its events are acknowledged and consumed.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	slotsPerSecond = 500 // as in sites.cc
	handshakesMax  = 8   // at once; the server gives each 2 s
	timeout        = time.Minute
)

var groups = map[string]tls.CurveID{"X25519": tls.X25519, "X25519MLKEM768": tls.X25519MLKEM768,
	"P-256": tls.CurveP256, "P-384": tls.CurveP384, "secp521r1": tls.CurveP521}

type site struct {
	due       chan time.Time
	latencies []time.Duration // of this window
}

type fleet struct {
	server, folder, group string
	count, rate           int
	roots                 *x509.CertPool
	sites                 []site
	unanswered            sync.WaitGroup
	made                  int64
	inOrder, others       atomic.Int64 // at the consumer
}

func must[T any](value T, err error) T {
	if err != nil {
		fail("%v", err)
	}
	return value
}

func fail(format string, values ...any) {
	fmt.Fprintf(os.Stderr, "nats-sites: "+format+"\n", values...)
	os.Exit(1)
}

func report(figures map[string]any) { fmt.Println(string(must(json.Marshal(figures)))) }

func main() {
	var f fleet
	flag.StringVar(&f.server, "server", "127.0.0.1:4222", "HOST:PORT")
	flag.StringVar(&f.folder, "folder", ".", "with ca.pem, and site-00000.pem and so on")
	flag.StringVar(&f.group, "key-exchange", "X25519", "the group that every connection must use")
	flag.IntVar(&f.count, "sites", 10_000, "connections")
	flag.IntVar(&f.rate, "rate", 1, "events a second of each site; a divisor of 500")
	flag.Parse()
	if _, known := groups[f.group]; !known {
		fail("the key exchange %s is unknown: add it to `groups`", f.group)
	}
	f.roots = x509.NewCertPool()
	f.roots.AppendCertsFromPEM(must(os.ReadFile(f.folder + "/ca.pem")))
	f.consume()
	f.connectAll()
	report(map[string]any{"connected": f.count})
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		f.window(must(strconv.Atoi(lines.Text())))
	}
}

func (f *fleet) connect(name string) jetstream.JetStream {
	file := fmt.Sprintf("%s/%s.pem", f.folder, name)
	config := &tls.Config{RootCAs: f.roots, Certificates: []tls.Certificate{must(tls.LoadX509KeyPair(file, file))},
		CurvePreferences: []tls.CurveID{groups[f.group]}}
	connection := must(nats.Connect("tls://"+f.server, nats.Secure(config), nats.Timeout(timeout), nats.NoReconnect()))
	if used := must(connection.TLSConnectionState()).CurveID; used != groups[f.group] {
		fail("%s: expected the key exchange %s, found %s", name, f.group, used)
	}
	return must(jetstream.New(connection, jetstream.WithDefaultTimeout(timeout)))
}

// An ordered consumer sends no acknowledgements, and so is the cheapest for the server. Like edgelog's consumer, it
// has no TLS.
func (f *fleet) consume() {
	js := must(jetstream.New(must(nats.Connect(f.server))))
	stream := must(js.CreateStream(context.Background(), jetstream.StreamConfig{
		Name: "events", Subjects: []string{"events.>"}, Storage: jetstream.FileStorage}))
	consumer := must(stream.OrderedConsumer(context.Background(), jetstream.OrderedConsumerConfig{}))
	expected := map[string]int{}
	must(consumer.Consume(func(message jetstream.Msg) {
		var event struct{ N int }
		if json.Unmarshal(message.Data(), &event) != nil || event.N < expected[message.Subject()] {
			f.others.Add(1)
			return
		}
		expected[message.Subject()] = event.N + 1
		f.inOrder.Add(1)
	}, jetstream.PullMaxMessages(10_000)))
}

func (f *fleet) connectAll() {
	f.sites = make([]site, f.count)
	places := make(chan struct{}, handshakesMax)
	var connecting sync.WaitGroup
	for i := range f.sites {
		places <- struct{}{}
		connecting.Go(func() {
			name := fmt.Sprintf("site-%05d", i)
			f.sites[i].due = make(chan time.Time, 64)
			go f.send(&f.sites[i], f.connect(name), "events."+name+".thermostat")
			<-places
		})
		if (i+1)%2000 == 0 {
			fmt.Fprintf(os.Stderr, "  %d sites are connected\n", i+1)
		}
	}
	connecting.Wait()
}

func (f *fleet) send(s *site, js jetstream.JetStream, subject string) {
	for n := 0; ; n++ {
		due := <-s.due
		event := fmt.Appendf(nil, `{"n":%d,"temperature":20.5,"setpoint":21.0,"heating":true}`, n)
		must(js.Publish(context.Background(), subject, event))
		s.latencies = append(s.latencies, time.Since(due))
		f.unanswered.Done()
	}
}

// An event is due at its slot's time, also if this program is late.
func (f *fleet) window(seconds int) {
	began, period := time.Now(), slotsPerSecond/f.rate
	for slot := range seconds * slotsPerSecond {
		due := began.Add(time.Duration(slot) * time.Second / slotsPerSecond)
		time.Sleep(time.Until(due))
		for i := slot % period; i < f.count; i += period {
			f.made++
			f.unanswered.Add(1)
			f.sites[i].due <- due
		}
	}
	f.unanswered.Wait()
	for end := time.Now().Add(timeout); f.inOrder.Load() < f.made && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
	var latencies []time.Duration
	for i := range f.sites {
		latencies = append(latencies, f.sites[i].latencies...)
		f.sites[i].latencies = nil
	}
	slices.Sort(latencies)
	at := func(percent int) float64 { return latencies[(len(latencies)-1)*percent/100].Seconds() * 1000 }
	report(map[string]any{"events": len(latencies), "p50_ms": at(50), "p99_ms": at(99),
		"lost": f.made - f.inOrder.Load(), "repeated": f.others.Load()})
}
