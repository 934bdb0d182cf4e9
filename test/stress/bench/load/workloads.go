package main

// This file defines the workloads. docs/internals/benchmark-method.md describes them.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand"
	"sync"
	"sync/atomic"
	"time"
)

const (
	namespaces        = 500
	nodes             = 5000
	nodeLeasePrefix   = "/registry/leases/"
	nodeLeaseBytes    = 450
	steadyCompactions = 4
	watchedKey        = "/watched"
	eventTimeout      = 20 * time.Second
	resumeTimeout     = 10 * time.Minute
)

// Each value is a slice of these bytes, so it costs nothing to generate and cannot be compressed.
var randomBytes = make([]byte, 2<<20)

// This is the total size of the values that objectValue has returned.
var generatedBytes atomic.Int64

func init() {
	rand.Read(randomBytes)
}

func randomValue(size int) []byte {
	start := rand.Intn(len(randomBytes) - size)
	return randomBytes[start : start+size]
}

func objectValue() []byte {
	size := *valueBytes
	if size == 0 {
		size = int(1024 * math.Pow(20, rand.Float64()))
	}
	generatedBytes.Add(int64(size))
	return randomValue(size)
}

func namespacePrefix(number int) string {
	return fmt.Sprintf("%steam-%03d/", *keyPrefix, number%namespaces)
}

// objectKey scatters consecutive objects over the key space. No key is a prefix of another.
func objectKey(number int) string {
	const multiplicativeHash = 2654435761
	return fmt.Sprintf("%sweb-%08x", namespacePrefix(number), uint32(number*multiplicativeHash))
}

func randomKey() string {
	return objectKey(rand.Intn(*objects))
}

// knownRevisions maps keys to their last known modification revisions, as an API server's cache does.
var knownRevisions sync.Map

// updateObject writes as Kubernetes does. It compares the modification revision, and then either
// puts the value or reads the object and tries again. It returns false if a call fails.
func updateObject(c *connection, key string, value []byte) bool {
	for isWritten := false; !isWritten; {
		known, _ := knownRevisions.LoadOrStore(key, 0)
		request := message{}.withGuardedPut(key, value, known.(int)).
			with(txnFailure, message{}.with(operationRange, getRequest(key)))
		err := c.call(txnMethod, request, func(response message) {
			revision := revisionOf(response)
			if isWritten = response.number(txnSucceeded) == 1; !isWritten {
				revision = response.part(txnResponses).part(operationRange).part(rangeKvs).number(kvModRevision)
			}
			knownRevisions.Store(key, revision)
		})
		if !succeeded(err) {
			return false
		}
	}
	return true
}

// watch creates watches on one stream, and returns when the server has confirmed all of them.
func watch(c *connection, creations []message, onEvent func(kv message)) {
	var confirmations recorder
	s := c.open(watchMethod, message{}.with(watchCreate, creations[0]), false, func(response message) {
		if response.number(watchCanceled) == 1 {
			succeeded(errors.New("the server canceled a watch"))
		}
		if response.number(watchCreated) == 1 {
			confirmations.add(0)
		}
		response.each(watchEvents, func(_ int, event message) { onEvent(event.part(eventKv)) })
	})
	for _, creation := range creations[1:] {
		c.send(s, message{}.with(watchCreate, creation))
	}
	confirmations.await(len(creations), resumeTimeout)
}

// watchTimestamps creates count watches of watchedKey, and records the delay of each event.
func watchTimestamps(c *connection, count int, delays *recorder) {
	creations := make([]message, count)
	for index := range creations {
		creations[index] = message{}.with(createKey, []byte(watchedKey))
	}
	watch(c, creations, func(kv message) {
		delays.add(now() - time.Duration(binary.BigEndian.Uint64(kv.part(kvValue))))
	})
}

// putTimestamp writes a value that begins with the given time to watchedKey, through the leader.
func putTimestamp(at time.Duration) {
	timestamp := binary.BigEndian.AppendUint64(nil, uint64(at))
	value := append(timestamp, objectValue()[len(timestamp):]...)
	check(connections[0].call(putMethod, putRequest(watchedKey, value), nil))
}

func put() report {
	return timedLoop(func(client int) bool {
		return succeeded(connectionFor(client).call(putMethod, putRequest(randomKey(), objectValue()), nil))
	})
}

func get() report {
	return timedLoop(func(client int) bool {
		return succeeded(connectionFor(client).call(rangeMethod, getRequest(randomKey()), nil))
	})
}

// batchedGet reads the first -batch objects in one transaction.
func batchedGet() report {
	var request message
	for number := 0; number < *batch; number++ {
		request = request.with(txnSuccess, message{}.with(operationRange, getRequest(objectKey(number))))
	}
	return timedLoop(func(client int) bool {
		return succeeded(connectionFor(client).call(txnMethod, request, nil))
	})
}

// pacedPut writes at -rate through the first connection.
func pacedPut() report {
	var writes recorder
	start := now()
	openLoop(*rate, func(_ int, due time.Duration) {
		succeeded(connections[0].call(putMethod, putRequest(randomKey(), objectValue()), nil))
		writes.add(now() - due)
	})
	return writes.report(start)
}

// writeGaps writes at -rate, and reports the times between successive acknowledgments. A put may fail,
// because the leader does, but the writes must have resumed by the last second.
func writeGaps() report {
	var gaps recorder
	var acknowledging sync.Mutex
	start := now()
	last := start
	openLoop(*rate, func(int, time.Duration) {
		if connections[0].call(putMethod, putRequest(randomKey(), objectValue()), nil) == nil {
			acknowledging.Lock()
			defer acknowledging.Unlock()
			previous := last
			last = now()
			gaps.add(last - previous)
		}
	})
	if last < start+*duration-time.Second {
		succeeded(errors.New("the writes did not resume"))
	}
	return gaps.report(start)
}

// besidePuts repeats a request during pacedPut. The random pauses keep it out of step with the fsyncs.
func besidePuts(request func()) report {
	const pauseMax = 10 * time.Millisecond
	var requests recorder
	start := now()
	together(func() { pacedPut() }, func() {
		for now() < start+*duration {
			time.Sleep(time.Duration(rand.Int63n(int64(pauseMax))))
			sent := now()
			request()
			requests.add(now() - sent)
		}
	})
	return requests.report(start)
}

// getBesidePuts reads through the second connection.
func getBesidePuts() report {
	return besidePuts(func() { succeeded(connections[1].call(rangeMethod, getRequest(randomKey()), nil)) })
}

// keepAliveBesidePuts renews a lease on one stream of the second connection.
func keepAliveBesidePuts() report {
	const ttlSeconds = 600
	c := connections[1]
	var request message
	check(c.call(grantMethod, message{}.withNumber(grantTTL, ttlSeconds), func(response message) {
		request = message{}.withNumber(renewID, response.number(grantID))
	}))
	var renewals recorder
	s := c.open(renewMethod, request, false, func(response message) {
		if response.number(renewedTTL) == 0 {
			succeeded(errors.New("the lease has expired"))
		}
		renewals.add(0)
	})
	renewals.await(1, eventTimeout)
	return besidePuts(func() {
		expected := renewals.count() + 1
		c.send(s, request)
		renewals.await(expected, eventTimeout)
	})
}

// create creates all objects. The report counts transactions.
func create() report {
	var claimed atomic.Int64
	firstOfBatch := make([]int, *clients)
	claimBatch := func(client int) bool {
		firstOfBatch[client] = int(claimed.Add(int64(*batch))) - *batch
		return firstOfBatch[client] < *objects
	}
	return closedLoop(claimBatch, func(client int) bool {
		var request message
		first := firstOfBatch[client]
		for number := first; number < smallest(first+*batch, *objects); number++ {
			request = request.withGuardedPut(objectKey(number), objectValue(), 0)
		}
		return succeeded(connectionFor(client).call(txnMethod, request, nil))
	})
}

// list reads all objects once, with one request per namespace.
func list() report {
	var claimed atomic.Int64
	namespaceOf := make([]int, *clients)
	claim := func(client int) bool {
		namespaceOf[client] = int(claimed.Add(1)) - 1
		return namespaceOf[client] < namespaces
	}
	return closedLoop(claim, func(client int) bool {
		return succeeded(connectionFor(client).call(rangeMethod, listRequest(namespacePrefix(namespaceOf[client])), nil))
	})
}

// update gives each client its own objects, so that no comparison fails.
func update() report {
	objectsPerClient := *objects / *clients
	return timedLoop(func(client int) bool {
		key := objectKey(client*objectsPerClient + rand.Intn(objectsPerClient))
		return updateObject(connectionFor(client), key, objectValue())
	})
}

// watchDelay writes at -rate and has a watch on every connection but the first. The report is of the events.
func watchDelay() report {
	var delays, writes recorder
	for _, c := range connections[1:] {
		watchTimestamps(c, 1, &delays)
	}
	start := now()
	openLoop(*rate, func(_ int, due time.Duration) {
		putTimestamp(due)
		writes.add(now() - due)
	})
	delays.await(writes.count()*len(connections[1:]), eventTimeout)
	return delays.report(start)
}

// fanOut writes again only when all watchers have the previous event. The report is of the writes.
func fanOut() report {
	var events, writes recorder
	watchersPerStream := *watchers / *clients
	for client := 0; client < *clients; client++ {
		watchTimestamps(connectionFor(client+1), watchersPerStream, &events)
	}
	start := now()
	for sent := start; sent < start+*duration; sent = now() {
		expected := events.count() + *clients*watchersPerStream
		putTimestamp(sent)
		events.await(expected, eventTimeout)
		writes.add(now() - sent)
	}
	return writes.report(start)
}

// resume starts one prefix watch per object at the first revision of the history, and waits for the
// event that created each object.
func resume() report {
	const firstWrite = 2
	creations := make([]message, *objects)
	for number := range creations {
		creations[number] = prefixWatch(objectKey(number)).withNumber(createRevision, firstWrite)
	}
	var events recorder
	start := now()
	watch(connections[0], creations, func(message) { events.add(now() - start) })
	events.await(*objects, resumeTimeout)
	return events.report(start)
}

// steady imitates API servers on a store that create has filled. Half of the writes update objects,
// and half renew node leases. The report is of the writes.
func steady() report {
	var writes, events recorder
	learnRevisions()
	for _, c := range connections {
		for _, prefix := range []string{*keyPrefix, nodeLeasePrefix} {
			watch(c, []message{prefixWatch(prefix).withNumber(createPrevious, 1)}, func(message) { events.add(0) })
		}
	}
	write := func(index int, due time.Duration) {
		key, value := randomKey(), objectValue()
		if index%2 == 1 {
			key, value = fmt.Sprint(nodeLeasePrefix, "node-", index/2%nodes), randomValue(nodeLeaseBytes)
		}
		updateObject(connectionFor(index), key, value)
		writes.add(now() - due) // A write that timed out belongs in the tail, too.
	}
	start := now()
	together(func() { openLoop(*rate, write) }, func() { openLoop(*rate/4, getObject) },
		func() { openLoop(1, listNamespace) }, compactPeriodically)
	events.await(writes.count()*len(connections), eventTimeout)
	return writes.report(start)
}

func learnRevisions() {
	for number := 0; number < namespaces; number++ {
		request := listRequest(namespacePrefix(number)).withNumber(rangeKeysOnly, 1)
		check(connections[0].call(rangeMethod, request, func(response message) {
			response.each(rangeKvs, func(_ int, kv message) {
				knownRevisions.Store(string(kv.part(kvKey)), kv.number(kvModRevision))
			})
		}))
	}
}

func getObject(index int, _ time.Duration) {
	succeeded(connectionFor(index).call(rangeMethod, getRequest(randomKey()), nil))
}

func listNamespace(index int, _ time.Duration) {
	succeeded(connectionFor(index).call(rangeMethod, listRequest(namespacePrefix(index)), nil))
}

// compactPeriodically compacts at the revision of the previous interval, as kube-apiserver does.
func compactPeriodically() {
	for round := 0; round < steadyCompactions; round++ {
		var revision int
		err := connections[0].call(rangeMethod, getRequest("none"), func(response message) {
			revision = revisionOf(response)
		})
		time.Sleep(*duration / (steadyCompactions + 1))
		if succeeded(err) {
			succeeded(connections[0].call(compactMethod, message{}.withNumber(compactRevision, revision), nil))
		}
	}
}
