package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"
)

type object struct {
	ID       string
	Metadata map[string]string
	Data     []object
}

// call returns false after status 500, and panics on any other error.
func call(method, path, key, form string) (o object, ok bool) {
	request := must(http.NewRequest(method, os.Getenv("LOCKCOST_PROVIDER")+path, strings.NewReader(form)))
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	response := must(http.DefaultClient.Do(request))
	defer response.Body.Close()
	ok = response.StatusCode == http.StatusOK
	refuseUnless(ok || response.StatusCode == http.StatusInternalServerError)
	must(0, json.NewDecoder(response.Body).Decode(&o))
	return o, ok
}

func mustCall(method, path, key, form string) object {
	o, ok := call(method, path, key, form)
	refuseUnless(ok)
	return o
}

const price = "amount=1000&currency=eur&customer=cus_"

func charge(id string) { mustCall("POST", "/v1/charges", "", price+id) }

func chargeOf(id string) string {
	return mustCall("GET", "/v1/charges?customer=cus_"+id, "", "").Data[0].ID
}

// authorize leaves the capture for a time at which other schedules are running.
func authorize(id string) {
	hold := mustCall("POST", "/v1/charges", id, price+id+"&capture=false")
	creditOnce(id)
	later(10*time.Second, func() { call("POST", "/v1/charges/"+hold.ID+"/capture", "", "") })
}

func refundWithoutKey(id string) {
	if status(id) != "done" {
		mustCall("POST", "/v1/refunds", "", "amount=100&charge="+chargeOf(id))
		creditOnce(id)
	}
}

// refundOnce follows the advice that refundWithoutKey gets.
func refundOnce(id string) {
	payment := "charge=" + chargeOf(id)
	isOurs := func(refund object) bool { return refund.Metadata["record"] == id }
	for n := 1; !slices.ContainsFunc(mustCall("GET", "/v1/refunds?"+payment, "", "").Data, isOurs); n++ {
		if _, ok := call("POST", "/v1/refunds", fmt.Sprint(id, "-", n), payment+"&amount=100&metadata[record]="+id); ok {
			break
		}
	}
	creditOnce(id)
}
