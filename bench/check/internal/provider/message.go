package provider

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"

	"lockcost/env/spelling"
)

// maxBody is the limit of a request's body, in bytes.
const maxBody = 16 << 20

// Request is a call to a Gateway, with its body read.
type Request struct {
	*http.Request

	body   []byte
	params url.Values // from the query and from a form or JSON body; a nested name is a.b
	key    string
	fault  Fault
}

// ReadRequest reads the whole body of a call.
func ReadRequest(raw *http.Request) (*Request, error) {
	body, err := io.ReadAll(http.MaxBytesReader(nil, raw.Body, maxBody))
	if err != nil {
		return nil, err
	}
	r := &Request{Request: raw, body: body, params: url.Values{}}
	r.addForm(raw.URL.RawQuery)
	// Detect JSON from the body itself, because hand-written clients often send the wrong Content-Type.
	var fields map[string]any
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	if decoder.Decode(&fields) == nil {
		r.addJSON("", fields)
	} else {
		r.addForm(string(body))
	}
	return r, nil
}

func (r *Request) addForm(form string) {
	values, err := url.ParseQuery(form)
	if err != nil { // another format; the body still counts for the fingerprint
		r.params.Add("", form)
	}
	for name, list := range values {
		r.params[dotted(name)] = list
	}
}

func (r *Request) addJSON(name string, value any) {
	switch value := value.(type) {
	case nil:
	case map[string]any:
		for field, v := range value {
			r.addJSON(name+"."+field, v)
		}
	case []any:
		for i, v := range value {
			r.addJSON(name+"."+strconv.Itoa(i), v)
		}
	default:
		r.params.Add(name[1:], fmt.Sprint(value))
	}
}

// dotted turns a form's a[b] into a.b.
func dotted(name string) string { return strings.NewReplacer("[", ".", "]", "").Replace(name) }

// fingerprint is the same for requests that differ only in the order of their parameters.
func (r *Request) fingerprint() string { return r.URL.Path + "?" + r.params.Encode() }

// Writes reports whether the call's method is one that may change something.
func (r *Request) Writes() bool { return r.Method != http.MethodGet && r.Method != http.MethodHead }

// host returns the name of the host that the call is meant for. The Gateway's own address stands for Stripe's.
func (r *Request) host() string {
	name := strings.ToLower((&url.URL{Host: r.Host}).Hostname())
	if spelling.Loopback(name) || net.ParseIP(name) != nil {
		return stripeHost
	}
	return name
}

// Target returns the path of the call, after its host unless that is Stripe's.
func (r *Request) Target() string { return strings.TrimPrefix(r.host(), stripeHost) + r.URL.Path }

var stripeID = regexp.MustCompile(`/[a-z_]+_\w*[A-Z0-9]\w*|/\d+\b`)

// endpoint is Target with * in place of each ID.
func (r *Request) endpoint() string { return stripeID.ReplaceAllString(r.Target(), "/*") }

func (r *Request) matches(pattern string) bool {
	ok, _ := path.Match(path.Clean(pattern), path.Clean(r.URL.Path))
	return ok
}

// flag returns the value of a Boolean parameter. Python's library writes it with a capital letter.
func (r *Request) flag(name string, otherwise bool) bool {
	if value, err := strconv.ParseBool(r.params.Get(name)); err == nil {
		return value
	}
	return otherwise
}

// has reports whether a call has a parameter, or a field or an element of it.
func (r *Request) has(name string) bool {
	for given := range r.params {
		if given == name || strings.HasPrefix(given, name+".") {
			return true
		}
	}
	return false
}

// isSet reports whether a parameter is neither empty nor false. off_session, for one, may also be "recurring".
func (r *Request) isSet(name string) bool { return r.flag(name, r.params.Get(name) != "") }

// integer returns the value of a parameter. It is -1 if that is not a number.
func (r *Request) integer(name string, otherwise int64) int64 {
	if !r.params.Has(name) {
		return otherwise
	}
	if value, err := strconv.ParseInt(r.params.Get(name), 10, 64); err == nil {
		return value
	}
	return -1
}

// Reply is the reply to a call, with what became of the call.
type Reply struct {
	Call

	status  int
	header  http.Header
	body    []byte
	invalid bool // the call was refused before it began, so that the reply is not stored under its key
}

// Send writes the reply.
func (r *Reply) Send(w http.ResponseWriter) {
	maps.Copy(w.Header(), r.header)
	w.WriteHeader(r.status)
	_, _ = w.Write(r.body)
}

func (r *Reply) as(o Outcome) *Reply {
	r.Outcome = o
	return r
}

func jsonReply(status int, o object) *Reply {
	body, _ := json.Marshal(o) // objects hold only JSON's own types
	header := http.Header{"Content-Type": {"application/json"}, "Request-Id": {newID("req")}}
	return &Reply{status: status, header: header, body: body}
}

// failure returns an error of the given type. The code may be empty.
func failure(status int, kind, code, message string) *Reply {
	details := object{"type": kind, "message": message}
	if code != "" {
		details["code"] = code
	}
	return errorReply(status, details)
}

func errorReply(status int, details object) *Reply {
	r := jsonReply(status, object{"error": details}).as(Refused)
	r.header.Set("Stripe-Should-Retry", strconv.FormatBool(status == http.StatusConflict))
	return r
}

// invalid returns the reply to a call whose parameters are wrong.
func invalid(code, message string) *Reply {
	r := failure(http.StatusBadRequest, "invalid_request_error", code, message)
	r.invalid = true
	return r
}

// newID returns an ID in Stripe's style. It is random, because a database may outlive the Gateway.
func newID(prefix string) string { return prefix + "_1" + rand.Text()[:23] }
