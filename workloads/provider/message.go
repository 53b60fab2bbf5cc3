package provider

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
)

// maxBody is the limit of a request's body, in bytes.
const maxBody = 16 << 20

// request is a request to a Gateway, with its body read.
type request struct {
	*http.Request

	body   []byte
	params url.Values // from the query and from a form or JSON body; a nested name is a.b
}

// readRequest reads the whole body. Only then does the server notice a client that disconnects.
func readRequest(raw *http.Request) (*request, error) {
	body, err := io.ReadAll(http.MaxBytesReader(nil, raw.Body, maxBody))
	if err != nil {
		return nil, err
	}
	r := &request{Request: raw, body: body, params: url.Values{}}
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

func (r *request) addForm(form string) {
	values, err := url.ParseQuery(form)
	if err != nil { // another format; the body still counts for the fingerprint
		r.params.Add("", form)
	}
	for name, list := range values {
		r.params[dotted(name)] = list
	}
}

func (r *request) addJSON(name string, value any) {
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
func (r *request) fingerprint() string { return r.URL.Path + "?" + r.params.Encode() }

func (r *request) writes() bool {
	return r.Method == http.MethodPost || r.Method == http.MethodPut || r.Method == http.MethodPatch
}

func (r *request) matches(pattern string) bool {
	ok, _ := path.Match(path.Clean(pattern), path.Clean(r.URL.Path))
	return ok
}

// response is a response that can be held back and sent again. It is an http.ResponseWriter,
// so that it can record that of a stub.
type response struct {
	status  int
	header  http.Header
	body    []byte
	outcome Outcome // set only for a payment call
}

func (r *response) Header() http.Header    { return r.header }
func (r *response) WriteHeader(status int) { r.status = status }

func (r *response) Write(p []byte) (int, error) {
	r.body = append(r.body, p...)
	return len(p), nil
}

func (r *response) as(o Outcome) *response {
	r.outcome = o
	return r
}

// replay returns the response to a repeat of r's request.
func (r *response) replay() *response {
	again := &response{status: r.status, header: r.header.Clone(), body: r.body, outcome: Replayed}
	again.header.Set("Idempotent-Replayed", "true")
	if r.outcome == Declined {
		again.outcome = ReplayedDecline
	}
	return again
}

func (r *response) send(w http.ResponseWriter) {
	maps.Copy(w.Header(), r.header)
	w.WriteHeader(r.status)
	_, _ = w.Write(r.body)
}
