// This program is the load generator of scripts/dev/bench.sh. It runs one workload against etcd's gRPC
// API and prints a report as JSON.
//
// Usage: load [FLAG...] WORKLOAD
package main

import (
	"crypto/tls"
	"encoding/json"
	"flag"
	"log"
	"os"
	"strings"
	"time"
)

var (
	endpoints       = flag.String("endpoints", "", "comma-separated HOST:PORT of the members, the leader first")
	certificate     = flag.String("certificate", "", "use mutual TLS with the files PATH.crt and PATH.key")
	connectionCount = flag.Int("connections", 6, "connections, spread over the endpoints")
	clients         = flag.Int("clients", 64, "concurrent requests, or watch streams")
	duration        = flag.Duration("duration", 3*time.Second, "duration of the workload")
	keyPrefix       = flag.String("prefix", "/registry/pods/", "prefix of the objects' keys")
	objects         = flag.Int("objects", 10000, "number of objects")
	valueBytes      = flag.Int("value-bytes", 0, "size of a value; 0 means 1 to 20 KiB, log-uniformly distributed")
	batch           = flag.Int("batch", 1, "objects per transaction of create and batched-get")
	rate            = flag.Float64("rate", 1, "writes per second of the workloads that pace them")
	watchers        = flag.Int("watchers", 1000, "watches of fan-out")
)

var workloads = map[string]func() report{
	"put": put, "get": get, "create": create, "update": update, "steady": steady,
	"watch-delay": watchDelay, "fan-out": fanOut, "resume": resume, "list": list,
	"batched-get": batchedGet, "paced-put": pacedPut, "get-beside-puts": getBesidePuts,
	"keep-alive-beside-puts": keepAliveBesidePuts, "write-gaps": writeGaps,
}

var connections []*connection

// connectionFor spreads clients or requests over the connections, and thereby over the members.
func connectionFor(index int) *connection {
	return connections[index%len(connections)]
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func tlsConfig() *tls.Config {
	if *certificate == "" {
		return nil
	}
	pair, err := tls.LoadX509KeyPair(*certificate+".crt", *certificate+".key")
	check(err)
	// The servers are the benchmark's own processes on loopback, so they need no verification.
	return &tls.Config{Certificates: []tls.Certificate{pair}, InsecureSkipVerify: true, NextProtos: []string{"h2"}}
}

func main() {
	flag.Parse()
	workload, isKnown := workloads[flag.Arg(0)]
	if !isKnown {
		log.Fatalf("unknown workload %q", flag.Arg(0))
	}
	addresses, config := strings.Split(*endpoints, ","), tlsConfig()
	for index := 0; index < *connectionCount; index++ {
		c := dial(addresses[index%len(addresses)], config)
		check(c.call(rangeMethod, getRequest("none"), nil)) // This keeps the handshake out of the measurement.
		connections = append(connections, c)
	}
	result := workload()
	result.ValueBytes = generatedBytes.Load()
	failures.Lock()
	result.Failures, result.LastError = failures.count, failures.last
	check(json.NewEncoder(os.Stdout).Encode(result))
}
