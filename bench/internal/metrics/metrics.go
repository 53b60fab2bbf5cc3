// Package metrics exports a running benchmark to Prometheus.
//
// Metrics are updated once per interval, not per operation. A scrape takes about a
// millisecond of the driver's CPU.
package metrics

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"lockcost/bench"
	"lockcost/results"
)

// Server serves the metrics of one `lockcost run`. The path label includes options and
// network.
type Server struct {
	registry *prometheus.Registry
	http     *http.Server
	listener net.Listener

	spans                    map[results.SpanName]*prometheus.HistogramVec
	operations, errors, runs *prometheus.CounterVec

	remaining prometheus.Gauge
}

// buckets are the upper bounds of the histograms' buckets, in seconds.
var buckets = []float64{
	5e-6, 10e-6, 20e-6, 50e-6, 100e-6, 200e-6, 500e-6, 1e-3, 2e-3, 5e-3, 10e-3, 20e-3, 50e-3, 100e-3, 200e-3,
	500e-3, 1, 2, 5, 10,
}

// Serve serves /metrics on address until Close. revision goes into lockcost_build_info.
func Serve(address, revision string) (*Server, error) {
	address, err := parse(address)
	if err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("cannot listen on %s: %w", address, errors.Unwrap(err))
	}
	s := &Server{
		registry: prometheus.NewPedanticRegistry(), listener: listener,
		spans: map[results.SpanName]*prometheus.HistogramVec{
			results.SpanAcquire: histogram("acquire", "Acquire latency, including timeouts."),
			results.SpanJob:     histogram("job", "Job latency, including timeouts."),
			results.SpanLag:     histogram("lag", "Driver lag behind the intended start time."),
		},
		operations: counter("operations", "Measured operations by outcome.", "outcome"),
		errors:     counter("errors", "Failed operations by error kind.", "kind"),
		runs:       counter("runs", "Finished runs by verdict.", "verdict"),

		remaining: prometheus.NewGauge(prometheus.GaugeOpts{Name: "lockcost_rounds_left", Help: "Remaining rounds."}),
	}
	build := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "lockcost_build_info", Help: "Always 1; labeled with the build's versions.",
		ConstLabels: prometheus.Labels{"revision": revision, "goversion": runtime.Version()},
	})
	build.Set(1)
	s.registry.MustRegister(s.operations, s.errors, s.runs, s.remaining, build)
	for _, h := range s.spans {
		s.registry.MustRegister(h)
	}
	mux := http.NewServeMux()
	mux.Handle("/metrics", promhttp.HandlerFor(s.registry, promhttp.HandlerOpts{}))
	s.http = &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second}
	go func() { _ = s.http.Serve(listener) }() // Close ends it
	return s, nil
}

func histogram(name, help string) *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "lockcost_" + name + "_seconds", Help: help,
		Buckets: buckets}, []string{"path"})
}

func counter(name, help, label string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "lockcost_" + name + "_total", Help: help},
		[]string{"path", label})
}

// parse reads the address to listen on: host:port, or port or :port for
// loopback. To listen on all interfaces, give 0.0.0.0:9464.
func parse(text string) (string, error) {
	if !strings.Contains(text, ":") {
		text = ":" + text
	}
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return "", fmt.Errorf("invalid address %q: want host:port, or a port on loopback", text)
	}
	if n, err := strconv.Atoi(port); err != nil || n < 0 || n > 65535 {
		return "", fmt.Errorf("invalid port %q: want 1 to 65535", port)
	}
	if host == "" {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port), nil
}

// Watch updates the metrics. It is a no-op on a nil Server.
func (s *Server) Watch(p bench.Progress) {
	if s == nil {
		return
	}
	s.remaining.Set(float64(max(0, p.Total-p.Done)))

	if p.Finished != nil {
		s.runs.WithLabelValues(p.Path, string(p.Finished.Verdict)).Inc()

	}
	if p.Interval == nil {
		return
	}
	for span, histogram := range s.spans {
		if samples := p.Interval.Samples[span]; len(samples) > 0 {
			h := histogram.WithLabelValues(p.Path)
			for _, ns := range samples {
				h.Observe(float64(ns) / 1e9)
			}
		}
	}
	outcomes := map[string]int64{"granted": p.Interval.Completed, "expired": p.Interval.Expired}
	for kind, n := range p.Interval.Refused {
		outcomes[kind] += n
		outcomes["granted"] -= n
	}
	for kind, n := range p.Interval.Failed {
		outcomes["failed"] += n
		outcomes["granted"] -= n
		s.errors.WithLabelValues(p.Path, kind).Add(float64(n))
	}
	for outcome, n := range outcomes {
		s.operations.WithLabelValues(p.Path, outcome).Add(float64(n))
	}
}

// URL returns the address of the metrics.
func (s *Server) URL() string { return "http://" + s.listener.Addr().String() + "/metrics" }

// Close stops the server, if there is one.
func (s *Server) Close() error {
	if s == nil {
		return nil
	}
	return s.http.Close()
}
