package provider

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockcost/env/spelling"
)

// amountHeader is the header in which a stub can say how much a call has charged. It is negative for a refund.
const amountHeader = "Lockcost-Amount"

// stub is a server of the user's that stands in for a provider, or for a part of one.
type stub struct {
	prefix string // a host, which a path may follow
	url    *url.URL
}

var stubPrefix = regexp.MustCompile(`^([a-z0-9][a-z0-9.-]*(/[^=]*)?)=`)

// parseStubs returns the stubs with the longest prefix first.
func parseStubs(entries []string) (stubs []stub, _ error) {
	for _, entry := range entries {
		prefix := stubPrefix.FindString(entry)
		u, err := url.Parse(entry[len(prefix):])
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return nil, fmt.Errorf("--stub %q: want a host and the URL of its stub, such as "+
				"api.example.com=http://localhost:8080, or only the URL", entry)
		}
		// The repeated payments of a search must never reach a real provider.
		if !spelling.Loopback(u.Hostname()) && !net.ParseIP(u.Hostname()).IsPrivate() {
			return nil, fmt.Errorf("--stub %q: the stub must be at localhost, or at a private IP address", entry)
		}
		stubs = append(stubs, stub{cmp.Or(strings.TrimRight(prefix, "/="), stripeHost), u})
	}
	slices.SortStableFunc(stubs, func(a, b stub) int { return len(b.prefix) - len(a.prefix) })
	return stubs, nil
}

func (s stub) serves(r *Request) bool {
	return strings.HasPrefix(r.host()+r.URL.Path+"/", s.prefix+"/")
}

func (s stub) silent() string { return "the stub at " + s.url.Redacted() + " does not answer" }

// DialStubs returns an error if one of the user's stubs accepts no connection.
func (g *Gateway) DialStubs(ctx context.Context) error {
	for _, s := range g.stubs {
		address := net.JoinHostPort(s.url.Hostname(), cmp.Or(s.url.Port(), s.url.Scheme))
		conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", address)
		if err != nil {
			return fmt.Errorf("%s (%w)", s.silent(), err)
		}
		_ = conn.Close()
	}
	return nil
}

// forward returns the stub's reply. It waits for it even if the client gives up, because a payment stands all the same.
func (s stub) forward(r *Request) *Reply {
	const timeout = 30 * time.Second
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	reply := &Reply{header: http.Header{}}
	proxy := httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(s.url)
			p.Out.Close = true // on a reused connection, the transport may repeat a request that has a key
		},
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) {
			*reply = *failure(http.StatusBadGateway, "api_error", "", s.silent()+": "+err.Error())
			reply.Problem = s.silent()
		},
		// Read the whole body here, so that one that breaks off is an error too.
		ModifyResponse: func(from *http.Response) error {
			defer from.Body.Close()
			body, err := io.ReadAll(from.Body)
			from.Body = io.NopCloser(bytes.NewReader(body))
			return err
		},
	}
	out := r.WithContext(ctx)
	out.Body = io.NopCloser(bytes.NewReader(r.body))
	proxy.ServeHTTP(recorder{reply}, out)
	reply.Stubbed = true
	return reply
}

// stubAnswer is what a stub has answered to a payment. The same answer again is a replay, and moves no money.
type stubAnswer struct{ host, key, body string }

// countStubbed finds out from a stub's reply how much money the call has moved.
func (g *Gateway) countStubbed(r *Request, reply *Reply) {
	stated, succeeded := reply.header.Get(amountHeader), reply.status/100 == 2
	answer := stubAnswer{r.host(), r.key, string(reply.body)}
	switch {
	case stated != "":
		var err error
		if reply.Money.Paid, err = strconv.ParseInt(stated, 10, 64); err != nil {
			reply.Problem = fmt.Sprintf("a stub has sent %q in %s, which is not an integer", stated, amountHeader)
		}
	case !g.isPayment(r):
	case !succeeded:
		reply.Outcome = Refused
	case g.answered[answer]:
		reply.Outcome = Replayed
	default:
		reply.Money.Paid, g.answered[answer] = 1, r.key != ""
	}
	if reply.Money.Paid > 0 {
		reply.Outcome = Charged
	} else if reply.Money.Paid < 0 {
		reply.Outcome = Refunded
	}
	reply.Changed = reply.Money.Paid != 0 || succeeded && r.Writes() && reply.Outcome == ""
}

// recorder is an http.ResponseWriter that fills in a Reply.
type recorder struct{ reply *Reply }

func (r recorder) Header() http.Header    { return r.reply.header }
func (r recorder) WriteHeader(status int) { r.reply.status = status }

func (r recorder) Write(p []byte) (int, error) {
	r.reply.body = append(r.reply.body, p...)
	return len(p), nil
}
