package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/status"
)

const (
	stormAttempts = 3
	retryPause    = 200 * time.Millisecond
	// One client below its fair share would send too few requests for a percentage.
	stormBystanders = 6
	probeInterval   = 250 * time.Millisecond
	// A slower response or event means that the cluster has not recovered.
	normalLatency = time.Second
	// The generator has fallen behind if it starts more than latePercentMax of the requests this late.
	lateAfter, latePercentMax = 100 * time.Millisecond, 1
	// Bounds the generator's memory.
	inFlightMax = 100_000
	// The share of a period, at its start, that does not count towards throughput.
	rampShare    = 0.2
	drainTimeout = 5 * time.Minute
)

type figures map[string]float64

type fleet struct {
	Workload, Directory, Password, Member string
	Endpoints, HealthURLs                 []string
	Services, Senders, Concurrency        int
	LeaseSeconds, TimeoutSeconds          float64
	HasAllEndpoints, HasLeaselessSenders  bool
	HidesTimeouts                         bool

	services, bystanders []*instance
	admin, writer        *clientv3.Client
	health               *http.Transport
	// The last revision that the watcher of each endpoint has received.
	watched []atomic.Int64
	// Set from the end of a step's ramp until the next repair.
	isStorming atomic.Bool
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

// storm sets up a fleet. It then reads commands from standard input, and prints the figures of each, all as JSON.
//
//	client --storm FLEET_AS_JSON
func storm(settings string) {
	debug.SetGCPercent(400)
	debug.SetMemoryLimit(3 << 30)
	must(rand.Read(randomBytes))
	f := &fleet{}
	must(0, json.Unmarshal([]byte(settings), f))
	f.setUp()
	fmt.Println("ready")
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var command struct {
			Name                                                        string
			Seconds, RecoverySeconds, RecoveryStart, Capacity, Multiple float64
		}
		must(0, input.Decode(&command))
		var result figures
		switch command.Name {
		case "saturate":
			result = f.saturate(command.Seconds)
		case "step":
			result = f.runStep(command.Capacity, command.Multiple, command.Seconds, command.RecoverySeconds, command.RecoveryStart)
		case "repair":
			result = f.repair()
		}
		fmt.Println(string(must(json.Marshal(result))))
	}
}

func (f *fleet) setUp() {
	ctx, config := context.Background(), clientConfig("", "")
	if strings.HasPrefix(f.Member, "https:") {
		config.TLS = clientTLS(f.Directory)
	}
	var addresses atomic.Int64
	connect := func(user string, usesHTTP bool, endpoints ...string) *instance {
		own := config
		if f.Password != "" {
			own.Username, own.Password = user, f.Password
		}
		return newInstance(int(addresses.Add(1)), own, endpoints, usesHTTP)
	}
	connectAll := func(user string, count int, endpoints []string) []*instance {
		all := make([]*instance, count)
		visitAll(0, int64(count), func(_ context.Context, n int64) {
			own := []string{endpoints[int(n)%len(endpoints)]}
			if f.HasAllEndpoints {
				own = f.Endpoints
			}
			all[n] = connect(user, strings.HasPrefix(f.Workload, "http-"), own...)
		})
		return all
	}
	f.admin = connect("root", false, f.Member).client
	if f.Password != "" {
		must(f.admin.RoleAdd(ctx, "service"))
		must(f.admin.RoleGrantPermission(ctx, "service", "a", "z", clientv3.PermissionType(clientv3.PermReadWrite)))
		for _, user := range []string{"fleet", "bystander"} {
			must(f.admin.UserAdd(ctx, user, f.Password))
			must(f.admin.UserGrantRole(ctx, user, "service"))
		}
	}
	// These keys have no leases, so that lost leases do not make reads cheaper.
	visitAll(0, configKeys, func(ctx context.Context, n int64) {
		must(f.admin.Put(ctx, fmt.Sprint("config/", n), string(randomValue(configBytes))))
	})
	f.services = connectAll("fleet", f.Services, f.Endpoints)
	f.bystanders = connectAll("bystander", stormBystanders, f.Endpoints[:min(f.Senders, len(f.Endpoints))])
	f.writer = connect("bystander", false, f.Member).client
	f.health = &http.Transport{DisableKeepAlives: true, TLSClientConfig: config.TLS}
	f.watched = make([]atomic.Int64, len(f.Endpoints))
	for i, endpoint := range f.Endpoints {
		watch := openWatch(connect("bystander", false, endpoint).client, "data/", clientv3.WithPrefix())
		go func() {
			for response := range watch {
				for _, event := range response.Events {
					f.watched[i].Store(event.Kv.ModRevision)
				}
			}
		}()
	}
	f.repair()
}

// repair waits for the servers' backlog, and replaces the leases that expired or that their clients gave up.
func (f *fleet) repair() figures {
	ctx, cancel := context.WithTimeout(context.Background(), drainTimeout)
	defer cancel()
	for _, s := range f.services[:min(f.Services, len(f.Endpoints))] {
		for f.attempt(s, normalLatency) != nil {
			if !pause(ctx, retryPause) {
				must(0, fmt.Errorf("%s did not recover in %v", s.config.Endpoints[0], drainTimeout))
			}
		}
	}
	stored := map[string]bool{}
	for _, kv := range must(f.admin.Get(ctx, "service-", clientv3.WithPrefix())).Kvs {
		stored[string(kv.Key)] = true
	}
	f.isStorming.Store(false)
	var lost, secondLost atomic.Int64
	visitAll(0, int64(f.Services), func(_ context.Context, n int64) {
		if f.HasLeaselessSenders && int(n) < f.Senders {
			return
		}
		s := f.services[n]
		hasShortLease := f.HasAllEndpoints && n%shortLeaseEvery == 0
		// Half of the short leases are the only lease of their service.
		hasKeepalive := !hasShortLease || n%(2*shortLeaseEvery) == 0
		isLost := hasKeepalive && (!stored[s.name] || !s.hasLease.Load())
		if isLost {
			lost.Add(1)
		}
		if hasShortLease {
			if s.stopShortLease != nil && s.stopShortLease() {
				if hasKeepalive {
					secondLost.Add(1)
				} else {
					lost.Add(1)
				}
			}
			// Each step needs connections that have not renewed a short lease.
			s.stopRenewals()
			s.client.Close()
			s.client = s.connect()
			s.holdShortLease(ctx, f.admin, &f.isStorming)
		}
		if isLost || hasShortLease && hasKeepalive {
			s.acquireLease(ctx, seconds(f.LeaseSeconds), seconds(f.TimeoutSeconds))
		}
	})
	result := figures{"leasesLost": float64(lost.Load())}
	if f.HasAllEndpoints {
		// A known limit: a suspended connection cannot open a second keepalive stream.
		result["secondLeasesLost"] = float64(secondLost.Load())
	}
	return result
}

func (f *fleet) attempt(s *instance, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if f.HidesTimeouts {
		ctx = hiddenDeadline{ctx}
	}
	return stormRequests[f.Workload](s, ctx)
}

// A hiddenDeadline ends a call in time, but gRPC does not send it to the server.
type hiddenDeadline struct{ context.Context }

func (hiddenDeadline) Deadline() (time.Time, bool) { return time.Time{}, false }

// saturate measures the throughput of a closed loop.
func (f *fleet) saturate(length float64) figures {
	var sent, served, failed atomic.Int64
	var running sync.WaitGroup
	start := time.Now()
	for range f.Concurrency {
		running.Go(func() {
			for time.Since(start) < seconds(length) {
				if f.attempt(f.services[int(sent.Add(1))%f.Senders], requestTimeout) != nil {
					failed.Add(1)
				} else if isMeasured(start, length) {
					served.Add(1)
				}
			}
		})
	}
	running.Wait()
	return figures{"capacity": float64(served.Load()) / (length * (1 - rampShare)), "failed": float64(failed.Load())}
}

func isMeasured(start time.Time, length float64) bool {
	share := time.Since(start).Seconds() / length
	return share >= rampShare && share < 1
}

// A step is a storm and the recovery period after it.
type step struct {
	*fleet
	// Ends with the recovery period.
	ctx    context.Context
	start  time.Time
	length float64
	// The offset in seconds from which the recovery time counts.
	recoveryStart float64

	running                  sync.WaitGroup
	inFlight, onTime, served atomic.Int64

	mu     sync.Mutex
	result figures
}

func (f *fleet) runStep(capacity, multiple, length, recovery, recoveryStart float64) figures {
	ctx, cancel := context.WithTimeout(context.Background(), seconds(length+recovery))
	defer cancel()
	result := figures{"offered": capacity * multiple, "failedHealthChecks": 0, "recoverySeconds": 0, "invalid": 0}
	s := &step{fleet: f, ctx: ctx, start: time.Now(), length: length, recoveryStart: recoveryStart, result: result}
	requests := s.schedule(0, length, capacity*multiple, s.request) + s.schedule(length, recovery, capacity*min(multiple, 0.5), s.request)
	time.AfterFunc(seconds(length*rampShare), func() { f.isStorming.Store(true) })
	var bystanderServed atomic.Int64
	fairShares := capacity * stormBystanders / float64(f.Senders+stormBystanders)
	bystanderRequests := s.schedule(0, length, min(fairShares/2, capacity/20), func(n int, _ time.Time) {
		if s.observe(func() error { return f.attempt(f.bystanders[n%stormBystanders], seconds(f.TimeoutSeconds)) }) == nil {
			bystanderServed.Add(1)
		}
	})
	healthChecks := s.schedule(0, length+recovery, float64(len(f.HealthURLs)), s.checkHealth)
	s.running.Go(s.probeWatches)
	s.running.Wait()

	result["served"] = float64(s.served.Load()) / (length * (1 - rampShare))
	result["bystanderPercent"] = 100 * float64(bystanderServed.Load()) / bystanderRequests
	result["bystanderRequests"], result["healthChecks"] = bystanderRequests, healthChecks
	result["latePercent"] = 100 - 100*float64(s.onTime.Load())/requests
	if result["latePercent"] > latePercentMax || result["errors."+string(errGeneratorLimit)] > 0 {
		result["invalid"] = 1
	}
	if result["recoverySeconds"] > max(0, length+recovery-recoveryStart-normalLatency.Seconds()) {
		delete(result, "recoverySeconds")
	}
	return result
}

// schedule starts an open loop at an offset in seconds, and returns the number of calls that are due.
func (s *step) schedule(offset, length, rate float64, call func(n int, due time.Time)) float64 {
	count := max(1, int(length*rate))
	s.running.Go(func() {
		for n := range count {
			due := s.start.Add(seconds(offset + float64(n)/rate))
			time.Sleep(time.Until(due))
			if time.Since(s.start) > seconds(offset+length)+lateAfter {
				return
			}
			s.running.Go(func() { call(n, due) })
		}
	})
	return float64(count)
}

func (s *step) request(n int, due time.Time) {
	defer s.inFlight.Add(-1)
	if s.inFlight.Add(1) > inFlightMax {
		s.countError(errGeneratorLimit)
		return
	}
	if time.Since(due) < lateAfter {
		s.onTime.Add(1)
	}
	for attempt := 1; ; attempt++ {
		err := s.observe(func() error { return s.attempt(s.services[n%s.Senders], seconds(s.TimeoutSeconds)) })
		if err == nil {
			break
		}
		s.countError(err)
		if attempt == stormAttempts || !pause(s.ctx, time.Duration(attempt)*retryPause) {
			return
		}
	}
	if isMeasured(s.start, s.length) {
		s.served.Add(1)
	}
}

func (s *step) checkHealth(n int, _ time.Time) {
	ctx, cancel := context.WithTimeout(context.Background(), seconds(s.TimeoutSeconds))
	defer cancel()
	if s.observe(func() error {
		_, err := sendHTTP(ctx, s.health, "GET", s.HealthURLs[n%len(s.HealthURLs)]+"/health", "", nil)
		return err
	}) != nil {
		s.count("failedHealthChecks")
	}
}

// probeWatches measures the time from the acknowledgment of a write until every watcher has received it.
func (s *step) probeWatches() {
	for pause(s.ctx, probeInterval) {
		response, err := s.writer.Put(s.ctx, "data/probe", "")
		if err != nil {
			if s.ctx.Err() == nil {
				_ = s.observe(func() error { return err })
			}
			continue
		}
		acknowledged := time.Now()
		s.running.Go(func() {
			_ = s.observe(func() error {
				for i := range s.watched {
					for s.watched[i].Load() < response.Header.Revision && pause(s.ctx, interval) {
					}
				}
				return nil
			})
			s.raise("watchDelaySeconds", time.Since(acknowledged).Seconds())
		})
	}
}

// observe extends the recovery time if the operation fails or is slow.
func (s *step) observe(operation func() error) error {
	start := time.Now()
	err := operation()
	if err != nil || time.Since(start) > normalLatency {
		s.raise("recoverySeconds", time.Since(s.start).Seconds()-s.recoveryStart)
	}
	return err
}

func (s *step) countError(err error) {
	code, isOwn := err.(errorCode)
	if !isOwn {
		code = errorCode(status.Code(err).String())
	}
	s.count("errors." + string(code))
}

func (s *step) count(figure string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result[figure]++
}

func (s *step) raise(figure string, value float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result[figure] = max(s.result[figure], value)
}
